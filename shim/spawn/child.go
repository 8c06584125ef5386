package spawn

import (
	"errors"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// Child is a command that a program other than the shim has forked, using the same mechanism as
// the shim.
type Child struct {
	Pid         int
	handshakeFd int   // parent's end of the handshake socket
	plan        *Plan // needed to describe a failed system call
}

// ExecError describes why a command was not executed.
type ExecError struct {
	Message string
	Errno   syscall.Errno // 0 if unknown
	Command bool          // execve failed, so the error concerns the program itself
}

func (e *ExecError) Error() string { return e.Message }
func (e *ExecError) Unwrap() error { return e.Errno }

// ChildExit describes how a child exited. If Failure is nil, it exited with status Exit or, if
// Exit is -1, was killed by Signal. Otherwise its command was never executed.
type ChildExit struct {
	Exit    int
	Signal  syscall.Signal
	Failure *ExecError
}

// planPool holds plans for reuse, because each has a large spec buffer.
var planPool sync.Pool

// Fork starts the command that spec describes as a child of the calling process, in a new
// session and in the spec's cgroups. Its stdout and stderr are out. Its stdin is in, or
// /dev/null if in is -1. The spec's log and notify socket settings are ignored. secrets holds
// the values of its secrets, ordered as by CurrentSecrets; missing ones are read from their files.
//
// The kernel kills the child when the thread that forked it exits, so the caller must lock its
// goroutine to the thread (runtime.LockOSThread) until Reap. If a system call fails, the error
// wraps its errno.
func Fork(spec *protocol.Spec, secrets [][]byte, in, out int) (*Child, error) {
	s := *spec
	s.Dest = protocol.ToNone
	s.Mode = protocol.LogStandard
	s.LogDir = "none"
	s.Notify = false
	plan, err := newPlanFor(&s, secrets)
	if err == nil {
		var c *Child
		c, err = plan.start(in, out)
		if err == nil {
			return c, nil
		}
	}
	plan.recycle()
	return nil, err
}

func newPlanFor(s *protocol.Spec, secrets [][]byte) (*Plan, error) {
	plan, _ := planPool.Get().(*Plan)
	if plan == nil {
		var limit syscall.Rlimit
		if err := syscall.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
			return new(Plan), errors.New("get the open file limit: " + err.Error())
		}
		fresh := NewPlan(syscall.Getpid(), limit)
		plan = &fresh
	}
	plan.givenSecrets = secrets
	text := s.Append(nil)
	if err := plan.arena.reset(len(text)); err != nil {
		return plan, sys.NewPathError("allocate memory for", "the command", err)
	}
	copy(plan.arena.alloc(len(text)), text)
	return plan, plan.decode(plan.arena.buf[:len(text)])
}

// recycle returns the plan to the pool.
func (p *Plan) recycle() {
	if p.parentPid == 0 {
		return
	}
	p.Release()
	planPool.Put(p)
}

// start forks the child and lets it continue.
func (p *Plan) start(in, out int) (*Child, error) {
	if in < 0 {
		null, err := syscall.Open("/dev/null", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
		if err != nil {
			return nil, sys.NewPathError("open", "/dev/null", err)
		}
		defer sys.Close(null)
		in = null
	}
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, sys.NewPathError("create", "socket pair", err)
	}
	defer sys.Close(pair[1])
	c := &Child{handshakeFd: pair[0], plan: p}
	if err = syscall.SetNonblock(c.handshakeFd, true); err == nil {
		err = c.fork(in, out, pair[1])
	}
	if err != nil {
		sys.Close(pair[0])
		return nil, err
	}
	SendGoAhead(c.handshakeFd)
	return c, nil
}

func (c *Child) fork(in, out, childFd int) error {
	pid, err := c.plan.Start(&ChildIO{Handshake: childFd, Stdin: in, Stdout: out, Stderr: out})
	if err != nil {
		return err
	}
	c.Pid = pid
	if err = c.plan.WriteOOMAdj(pid); err != nil { // it has not executed anything yet
		_ = syscall.Kill(c.Pid, syscall.SIGKILL)
		_, _ = wait4(c.Pid)
	}
	return err
}

// Wait blocks until the child has exited and reports how. It does not reap the child, so its
// pid and session ID cannot be reused yet.
func (c *Child) Wait() (ChildExit, error) {
	var info sys.Siginfo
	result := ChildExit{Exit: -1}
	_, err := sys.IgnoringEINTR(func() (int, error) {
		return 0, unix.Waitid(unix.P_PID, c.Pid, (*unix.Siginfo)(unsafe.Pointer(&info)), unix.WEXITED|unix.WNOWAIT, nil)
	})
	if err != nil {
		return result, sys.NewPathError("wait for", "the command", err)
	}
	result.Failure = c.readExecError()
	switch {
	case result.Failure != nil:
	case info.Code == sys.CLDExited:
		result.Exit = int(info.Status)
	default:
		result.Signal = syscall.Signal(info.Status)
	}
	return result, nil
}

// Reap reaps a child that has exited. It must be called exactly once.
func (c *Child) Reap() {
	_, _ = wait4(c.Pid) // Wait has already returned the status
	sys.Close(c.handshakeFd)
	c.plan.cgroups.reset()
	c.plan.recycle()
}

// readExecError returns the reason the command was not executed, or nil if it was.
func (c *Child) readExecError() *ExecError {
	var buf [16]byte
	ready := false
	for {
		n, err := sys.Read(c.handshakeFd, buf[:])
		if err == syscall.ECONNRESET { // the child died before reading the go-ahead byte; reported once, ahead of any data it wrote
			continue
		}
		if err != nil || n == 0 {
			break
		}
		if index, errno, ok := ParseFailure(buf[:n]); ok {
			isExec := index >= len(c.plan.ops) || c.plan.ops[index].stage == stageCommand
			return &ExecError{protocol.TruncateMessage(c.plan.describeFailure(index, errno)), syscall.Errno(errno), isExec}
		}
		ready = IsReady(buf[:n])
	}
	if ready {
		return nil
	}
	return &ExecError{Message: "the new process was killed before its command was executed"}
}

func wait4(pid int) (status syscall.WaitStatus, err error) {
	for {
		if _, err = syscall.Wait4(pid, &status, 0, nil); err != syscall.EINTR {
			return status, err
		}
	}
}
