package socket

import (
	"fmt"
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// within calls do in the target's network and with the ids of its process. do may call back to
// return to our own ids early. A thread that has entered another network ends with its goroutine.
func (p Place) within(do func(back func()) error) error {
	if !p.OwnNetwork || p.borrows() {
		return p.as(do)
	}
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		err := p.enterNetwork()
		if err == nil {
			err = p.as(do)
		}
		done <- err
	}()
	return <-done
}

func (p Place) as(do func(back func()) error) error {
	who, was := IDs{UID: os.Geteuid()}, IDs{}
	var err error
	if p.As != nil {
		who, err = p.As()
	}
	if err == nil && who.UID == os.Geteuid() {
		return do(func() {})
	}
	if err == nil {
		was, err = ownIDs()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errAway, err)
	}
	runtime.LockOSThread()
	back := sync.OnceFunc(func() {
		if become(was) == nil { // otherwise the thread ends with its goroutine
			runtime.UnlockOSThread()
		}
	})
	defer back()
	if err := become(who); err != nil {
		return fmt.Errorf("%w: %w", errAway, err)
	}
	return do(back)
}

func (p Place) enterNetwork() error {
	ns, err := p.openInside("ns/net", unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer ns.Close()
	if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("%w: enter its network: %w", errAway, err)
	}
	return nil
}

func ownIDs() (IDs, error) {
	groups, err := unix.Getgroups()
	return IDs{os.Geteuid(), os.Getegid(), groups}, os.NewSyscallError("getgroups", err)
}

// become gives this thread alone the groups and effective ids of another user. Its real ids remain
// root's, so that it can change back, and the other user cannot send us signals.
func become(who IDs) error {
	err := effective(unix.SYS_SETRESUID, 0) // only root can set the other ids
	if err == nil {
		err = unix.Setgroups(who.Groups)
	}
	if err == nil {
		err = effective(unix.SYS_SETRESGID, who.GID)
	}
	if err == nil {
		err = effective(unix.SYS_SETRESUID, who.UID)
	}
	return os.NewSyscallError("take the ids of the process", err)
}

// effective sets one effective id of this thread. The functions of package syscall would set it for
// all threads.
func effective(call uintptr, id int) error {
	const same = ^uintptr(0)
	if _, _, errno := unix.RawSyscall(call, same, uintptr(id), same); errno != 0 {
		return errno
	}
	return nil
}
