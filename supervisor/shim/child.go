package shim

import (
	"errors"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Child is a command that was forked by a program other than the shim, in the same way as
// the shim forks runs.
type Child struct {
	Pid int
	hs  int         // our end of the handshake
	st  *childCalls // knows the sentence for each failure
}

// Failure says why a command was not executed.
type Failure struct {
	Sentence string
	Errno    syscall.Errno // 0: not known
	Command  bool          // the execve failed, so the error is about the program itself
}

func (f *Failure) Error() string { return f.Sentence }
func (f *Failure) Unwrap() error { return f.Errno }

// ChildEnd is how a child ended. If Failure is nil, it ended with the status Exit or, if
// that is -1, by Signal. Otherwise its command was never executed.
type ChildEnd struct {
	Exit    int
	Signal  syscall.Signal
	Failure *Failure
}

// steps holds steps for reuse, because each has a large buffer for a spec.
var steps sync.Pool

// Fork starts the command that a spec describes as a child of the calling process, in a
// session of its own and in the control groups of the spec. Its stdout and stderr are out,
// its stdin is in, or /dev/null if that is -1. The spec's settings for logs and for the notify socket are
// ignored.
//
// The kernel kills the child when the thread that forked it ends. So the caller has to lock
// its goroutine to the thread (runtime.LockOSThread) until Reap. errors.As finds the errno
// of a failed system call in the error.
func Fork(spec *Spec, in, out int) (*Child, error) {
	s := *spec
	s.Dest, s.Mode, s.LogDir, s.Notify = "none", "standard", "none", false
	st, err := stepFor(&s)
	if err == nil {
		var c *Child
		if c, err = st.start(in, out); err == nil {
			return c, nil
		}
	}
	st.giveBack()
	return nil, err
}

func stepFor(s *Spec) (*childCalls, error) {
	st, _ := steps.Get().(*childCalls)
	if st == nil {
		var limit syscall.Rlimit
		if err := syscall.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
			return new(childCalls), errors.New("ask for the limit of open files: " + err.Error())
		}
		fresh := newStep(syscall.Getpid(), limit)
		st = &fresh
	}
	text := s.Append(nil)
	if err := st.room.begin(len(text)); err != nil {
		return st, &PathError{"make room for", "a command", err}
	}
	copy(st.room.take(len(text)), text)
	return st, st.decode(st.room.all[:len(text)])
}

// giveBack returns the step to the pool.
func (st *childCalls) giveBack() {
	if st.shim == 0 {
		return
	}
	st.end()
	steps.Put(st)
}

// start forks the child and lets it continue.
func (st *childCalls) start(in, out int) (*Child, error) {
	if in < 0 {
		null, err := syscall.Open("/dev/null", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
		if err != nil {
			return nil, &PathError{"open", "/dev/null", err}
		}
		defer closeFd(null)
		in = null
	}
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, &PathError{"make", "a pair of sockets", err}
	}
	defer closeFd(pair[1])
	c := &Child{hs: pair[0], st: st}
	if err = syscall.SetNonblock(c.hs, true); err == nil {
		err = c.fork(in, out, pair[1])
	}
	if err != nil {
		closeFd(pair[0])
		return nil, err
	}
	// An error means that the child has died already, which Await reports.
	_, _ = sendNow(c.hs, []byte{'G'}, nil)
	return c, nil
}

func (c *Child) fork(in, out, theirs int) error {
	st := c.st
	defer st.closePlace()
	if err := st.openPlace(); err != nil {
		return err
	}
	err := st.list(&handed{hs: theirs, null: in, out: out, err: out})
	if err != nil {
		return err
	}
	if c.Pid, err = st.fork(theirs, st.place.group); err != nil {
		return &PathError{"fork", "a command", err}
	}
	if err = st.writeOOMAdj(c.Pid); err != nil { // it has not executed anything yet
		_ = syscall.Kill(c.Pid, syscall.SIGKILL)
		_, _ = wait4(c.Pid)
	}
	return err
}

// Await waits until the child has exited, and says how. It does not reap the child, so that
// its pid and its session's number are not reused yet.
func (c *Child) Await() (ChildEnd, error) {
	var info siginfo
	end := ChildEnd{Exit: -1}
	_, err := again(func() (int, error) {
		return 0, unix.Waitid(unix.P_PID, c.Pid, (*unix.Siginfo)(unsafe.Pointer(&info)), unix.WEXITED|unix.WNOWAIT, nil)
	})
	if err != nil {
		return end, &PathError{"wait for", "a command", err}
	}
	end.Failure = c.failure()
	switch {
	case end.Failure != nil:
	case info.code == cldExited:
		end.Exit = int(info.status)
	default:
		end.Signal = syscall.Signal(info.status)
	}
	return end, nil
}

// Reap reaps a child that has exited. It has to be called exactly once.
func (c *Child) Reap() {
	_, _ = wait4(c.Pid) // we are its only parent, and Await has returned its status
	closeFd(c.hs)
	c.st.place.forget()
	c.st.giveBack()
}

// failure returns why the command was not executed, nil if it was.
func (c *Child) failure() *Failure {
	var buf [16]byte
	ready := false
	for {
		n, err := readFd(c.hs, buf[:])
		if err == syscall.ECONNRESET { // it died before it read our byte; reported once, and before the data that it had written
			continue
		}
		if err != nil || n == 0 {
			break
		}
		if index, errno, ok := parseFailure(buf[:n]); ok {
			about := index >= len(c.st.ops) || c.st.ops[index].what == whatCommand
			return &Failure{bounded(c.st.sentence(index, errno)), syscall.Errno(errno), about}
		}
		ready = n == 2 && buf[0] == 'R'
	}
	if ready {
		return nil
	}
	return &Failure{Sentence: "the new process was killed before its command was executed"}
}

func wait4(pid int) (status syscall.WaitStatus, err error) {
	for {
		if _, err = syscall.Wait4(pid, &status, 0, nil); err != syscall.EINTR {
			return status, err
		}
	}
}
