package command

import (
	"os"
	"runtime"

	"github.com/dewarhq/dewar/supervisor/shim"
)

// process is one forked command.
type process struct {
	child   *shim.Child
	start   uint64        // start time, to distinguish it from later processes with the same pid
	exited  chan struct{} // closed when it has ended; end and err say how. Its pid is not reused until it is reaped
	end     shim.ChildEnd
	err     error
	release chan struct{} // to be closed when its orphans have been killed
	reaped  chan struct{} // closed when it has been reaped
}

// fork starts a command. The goroutine keeps its thread until the command is reaped, because the
// kernel kills the command when the thread that forked it ends.
func fork(spec *shim.Spec, in int, out *os.File) (*process, error) {
	p := &process{exited: make(chan struct{}), release: make(chan struct{}), reaped: make(chan struct{})}
	forked := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		var err error
		if p.child, err = shim.Fork(spec, in, int(out.Fd())); err == nil {
			st, _ := shim.ReadStat(p.child.Pid) // it exists until it is reaped
			p.start = st.Start
		}
		forked <- err
		if err == nil {
			p.watch()
		}
	}()
	if err := <-forked; err != nil {
		return nil, err
	}
	return p, nil
}

func (p *process) watch() {
	defer close(p.reaped)
	p.end, p.err = p.child.Await()
	close(p.exited)
	<-p.release
	p.child.Reap()
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
