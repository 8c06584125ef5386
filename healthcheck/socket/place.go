package socket

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/task"
)

// Place describes the process that a check is for.
type Place struct {
	Ports   map[string]int // the launch's ports, by name
	Sandbox string         // absolute path of the sandbox, as the process sees it

	// As returns the ids of the process. Sockets are opened and connected, and files are examined,
	// with these ids. Otherwise the author of a task could use our rights, maybe root's, to reach what
	// the task itself cannot. It is called in each attempt; nil: the ids are ours.
	As func() (IDs, error)

	// ProcDir opens the /proc directory of a process inside the target's isolation, in each attempt;
	// nil: it is not isolated. Apart says that the target also has a network of its own.
	ProcDir    func() (proc *os.File, err error)
	OwnNetwork bool
	Container  string // path of dewar-container, by which an ordinary user reaches that network

	Began         time.Time // start time of the process; a heartbeat from before does not count
	UnpausedSince time.Time // time since which the target has not been paused
}

// IDs are the user and groups of a process.
type IDs struct {
	UID, GID int
	Groups   []int // supplementary
}

// New returns an Asker for a check of kind http, tcp, grpc or file. An error means that the check
// can never be made, and is a sentence. Paths in the check are not opened here, but in each Ask:
// they may refer to anything, and need not exist yet.
func New(c *task.Check, p Place) (healthcheck.Asker, error) {
	switch {
	case c.HTTP != nil:
		return newHTTP(c.HTTP, p)
	case c.TCP != nil:
		return newTCP(c.TCP, p)
	case c.GRPC != nil:
		return newGRPC(c.GRPC, p)
	case c.File != nil:
		return newFile(c.File, p), nil
	}
	return nil, fmt.Errorf("check %s is asked over no socket", task.Quote(c.Name))
}

// visit looks up a path as the process sees it, relative to the sandbox if it is not absolute, and
// opens it with O_PATH, which neither blocks nor reads. do is called as within does it.
func (p Place) visit(path string, do func(there *os.File) error) error {
	from, how, err := p.from()
	if err != nil {
		return err
	}
	defer from.Close()
	whole := path
	if !filepath.IsAbs(path) {
		whole = filepath.Join(p.Sandbox, path)
	}
	if p.ProcDir != nil {
		path = whole
	}
	return p.within(func(func()) error {
		fd, err := unix.Openat2(int(from.Fd()), path, how)
		for tries := 100; tries > 0 && (err == unix.EAGAIN || err == unix.EINTR); tries-- { // caused by any concurrent rename on the machine
			fd, err = unix.Openat2(int(from.Fd()), path, how)
		}
		if err != nil {
			return &os.PathError{Op: "look at", Path: whole, Err: err}
		}
		there := os.NewFile(uintptr(fd), whole)
		defer there.Close()
		return do(there)
	})
}

// from returns the directory in which paths begin. For an isolated process it is its root, which no
// link can leave. Otherwise it is the sandbox, because the process may not have permission to reach
// it from the root.
func (p Place) from() (dir *os.File, how *unix.OpenHow, err error) {
	how = &unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_MAGICLINKS}
	const flags = unix.O_PATH | unix.O_DIRECTORY
	if p.ProcDir == nil {
		dir, err = os.OpenFile(cmp.Or(p.Sandbox, "/"), flags, 0)
	} else {
		how.Resolve |= unix.RESOLVE_IN_ROOT
		dir, err = p.openInside("root", flags)
	}
	return dir, how, err
}

// openInside opens a file in the /proc directory of a process inside the isolation.
func (p Place) openInside(name string, flags int) (*os.File, error) {
	proc, err := p.ProcDir()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAway, err)
	}
	defer proc.Close()
	fd, err := unix.Openat(int(proc.Fd()), name, flags|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAway, &os.PathError{Op: "open", Path: filepath.Join(proc.Name(), name), Err: err})
	}
	return os.NewFile(uintptr(fd), name), nil
}

// errAway means that we could not enter the target's isolation or take its ids. It says nothing
// about the target.
var errAway = errors.New("the place of the process cannot be taken")
