package enter

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
)

// shimNamespaces are the namespaces of a shim that has its own PID namespace. A command must run in
// that one, or the supervisor could neither see nor kill it. It also needs the shim's mounts, because
// only their /proc matches the PIDs.
type shimNamespaces struct {
	files  []*os.File
	closed chan struct{}
}

// openShimNamespaces opens the namespaces of the task's shim. The caller must close them after the
// command has exited.
func (p Place) openShimNamespaces() (*shimNamespaces, error) {
	if err := p.checkShimTrusted(); err != nil {
		return nil, PermissionError{fmt.Errorf("cannot enter the PID namespace of task %s: %w", p.view.ID, err)}
	}
	ns := &shimNamespaces{closed: make(chan struct{})}
	for _, kind := range []string{"pid", "ipc", "uts", "net", "mnt"} {
		f, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", p.view.Shim, kind))
		if err != nil {
			ns.close()
			return nil, fmt.Errorf("enter the PID namespace of task %s: %w", p.view.ID, err)
		}
		ns.files = append(ns.files, f)
	}
	return ns, nil
}

// checkShimTrusted returns an error unless it is safe to execute Dewar's programs as root among the
// shim's mounts. Another user, or the author of an image, could have replaced any file there.
func (p Place) checkShimTrusted() error {
	if os.Geteuid() != 0 {
		return errors.New("that requires root")
	}
	status, err := proc.ReadStatus(p.view.Shim)
	if err != nil {
		return err
	}
	if p.Foreign || !slices.Equal(status.Ints("Uid"), []int{0, 0, 0, 0}) {
		return errors.New("its executor does not run as root")
	}
	shimRoot, shimErr := os.Stat(fmt.Sprintf("/proc/%d/root", p.view.Shim))
	ownRoot, ownErr := os.Stat("/")
	if err := errors.Join(shimErr, ownErr); err != nil {
		return err
	}
	if !os.SameFile(shimRoot, ownRoot) {
		return errors.New("its executor has another root file system, such as a Mesos image")
	}
	return nil
}

// start starts cmd in the namespaces, from a thread that lasts until close. cmd must set its
// parent-death signal itself: package syscall takes an invisible parent for a dead one.
func (ns *shimNamespaces) start(cmd *exec.Cmd) error {
	cmd.SysProcAttr.Pdeathsig = 0
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so no other goroutine gets the namespaces
		err := ns.join()
		if err == nil {
			err = cmd.Start()
		}
		started <- err
		<-ns.closed
	}()
	return <-started
}

// join moves the calling thread into the namespaces.
func (ns *shimNamespaces) join() error {
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return fmt.Errorf("unshare the root directory: %w", err)
	}
	for _, f := range ns.files {
		if err := unix.Setns(int(f.Fd()), 0); err != nil {
			return fmt.Errorf("join %s: %w", f.Name(), err)
		}
	}
	return nil
}

func (ns *shimNamespaces) close() {
	closeAll(ns.files)
	close(ns.closed)
}
