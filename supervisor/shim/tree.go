package shim

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// tree finds the descendants of processes. It reads /proc/<pid>/task/<tid>/children. On a
// kernel without these files (CONFIG_PROC_CHILDREN) it reads the parent of every process on
// the machine.
type tree struct {
	scan  bool           // the kernel has no children files
	table []pidAndParent // if scan is true: all processes at the last call of look
	stack []int
	list  []int
	seen  Stat // the process that walk visits; a local variable would be garbage
	buf   [2048]byte
	names [2048]byte
}

type pidAndParent struct{ pid, ppid int }

// probe finds out whether the kernel has children files.
func (t *tree) probe(self int) {
	var space [64]byte
	path := childrenPath(space[:], self, self)
	t.scan = !existsZ(path)
}

// look has to be called before each series of questions, because without children files it
// reads the table that answers them.
func (t *tree) look() error {
	if !t.scan {
		return nil
	}
	t.table = t.table[:0]
	dir, err := openatZ(unix.AT_FDCWD, []byte("/proc\x00"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer closeFd(dir)
	return eachEntry(dir, t.names[:], func(name []byte) {
		pid, ok := decimal(name)
		if !ok {
			return
		}
		if s, err := ReadStat(int(pid)); err == nil {
			t.table = append(t.table, pidAndParent{int(pid), s.Ppid})
		}
	})
}

// children appends to dst the children that a thread has forked. Adopted children belong to
// the first thread of a process.
func (t *tree) children(dst []int, pid, tid int) []int {
	if t.scan {
		if pid == tid {
			for _, k := range t.table {
				if k.ppid == pid {
					dst = append(dst, k.pid)
				}
			}
		}
		return dst
	}
	var space [64]byte
	fd, err := openatZ(unix.AT_FDCWD, childrenPath(space[:], pid, tid), syscall.O_RDONLY, 0)
	if err != nil { // the thread has ended, and has no children
		return dst
	}
	defer closeFd(fd)
	n := 0
	for {
		k, err := readFd(fd, t.buf[:])
		if err != nil || k == 0 {
			return dst
		}
		for _, c := range t.buf[:k] {
			if c >= '0' && c <= '9' {
				n = n*10 + int(c-'0')
			} else if n > 0 {
				dst = append(dst, n)
				n = 0
			}
		}
	}
}

// walk calls visit for root and all its live descendants. It lists the children of a
// process before it visits the process, so visit may kill it. Visit must not call walk.
func (t *tree) walk(root int, visit func(*Stat)) {
	t.stack = append(t.stack[:0], root)
	for len(t.stack) > 0 {
		pid := t.stack[len(t.stack)-1]
		t.stack = t.stack[:len(t.stack)-1]
		var err error
		if t.seen, err = ReadStat(pid); err != nil || t.seen.Dead() {
			continue
		}
		t.push(&t.seen)
		visit(&t.seen)
	}
}

// push adds the children of a process to the stack.
func (t *tree) push(s *Stat) {
	if s.Threads <= 1 || t.scan {
		t.stack = t.children(t.stack, s.Pid, s.Pid)
	} else {
		t.threads(s.Pid)
	}
}

// Below returns the descendants of the processes roots that were not started before since,
// in clock ticks since boot. Its cost depends on their number, not on the number of
// processes on the machine. A process that has ended meanwhile is in the result too, with
// the state 'X' or 'Z': its children have been adopted by another process by now, and may
// be missing from the result.
func Below(roots []int, since uint64) ([]Stat, error) {
	t := new(tree)
	t.probe(syscall.Getpid())
	if err := t.look(); err != nil {
		return nil, &PathError{"list", "/proc", err}
	}
	for _, pid := range roots {
		t.threads(pid)
	}
	var all []Stat
	for len(t.stack) > 0 {
		pid := t.stack[len(t.stack)-1]
		t.stack = t.stack[:len(t.stack)-1]
		s, err := ReadStat(pid)
		if err != nil {
			s = Stat{Pid: pid, State: 'X', Start: since}
		}
		if s.Start < since { // so its descendants are of no interest either
			continue
		}
		all = append(all, s)
		if !s.Dead() {
			t.push(&s)
		}
	}
	return all, nil
}

// threads adds the children of every thread of a process to the stack.
func (t *tree) threads(pid int) {
	var space [64]byte
	dir, err := openatZ(unix.AT_FDCWD, procPath(space[:], pid, "task"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return
	}
	defer closeFd(dir)
	// An error means that the process has ended.
	_ = eachEntry(dir, t.names[:], func(name []byte) {
		if tid, ok := decimal(name); ok {
			t.stack = t.children(t.stack, pid, int(tid))
		}
	})
}

func childrenPath(buf []byte, pid, tid int) []byte {
	return threadPath(buf, pid, tid, "/children\x00")
}
