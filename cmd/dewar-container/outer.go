//go:build linux && cgo

package main

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/opencontainers/runc/libcontainer/configs"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// Started by an ordinary user, this program executes itself again in the user's outer
// namespace (package userns), where it is root. start.c enters it. All runs of a task use
// the same one, because only from there can the namespaces that they share be joined.
const (
	keptOuter = 103 // wire.h
	keptLock  = 104 // of the task's members, held from before the namespace was chosen

	outerVariable = "_DEWAR_OUTER=1"
)

var errNeedsRoot = errors.New("without users: private only root can")

// runInOuter starts this program again for a run. It returns only with an error.
func runInOuter(w container.Setup) error {
	if w.Users == nil {
		return errNeedsRoot
	}
	s := newSharing(w)
	joined, err := s.find([]configs.NamespaceType{configs.NEWUSER})
	if err != nil {
		return err
	}
	if err := unix.Dup3(int(s.lock.Fd()), keptLock, 0); err != nil {
		return fmt.Errorf("keep the task's namespaces locked: %w", err)
	}
	if joined {
		return againAround(s.users)
	}
	outer, err := userns.NewOuter()
	if err != nil {
		return err
	}
	return againIn(int(outer.Fd()))
}

// enterOuter starts this program again to enter a run. It returns only with an error.
func enterOuter(runDir string) error {
	pid, _, err := container.Inside(runDir)
	if err != nil {
		return err
	}
	// If the pid is another process' by now, enterBox finds that the run has ended.
	inner, err := os.Open(fmt.Sprintf("/proc/%d/ns/user", pid))
	if err != nil {
		return fmt.Errorf("it does not run any more: %w", err)
	}
	return againAround(inner)
}

// againAround executes this program in the parent of a user namespace.
func againAround(inner *os.File) error {
	outer, err := unix.IoctlRetInt(int(inner.Fd()), unix.NS_GET_PARENT)
	if err != nil {
		return fmt.Errorf("find the user namespace around the task's: %w", err)
	}
	return againIn(outer)
}

func againIn(outer int) error {
	err := unix.Dup3(outer, keptOuter, 0)
	if err == nil {
		err = syscall.Exec("/proc/self/exe", os.Args, append(os.Environ(), outerVariable))
	}
	return fmt.Errorf("enter the user's namespace: %w", err)
}
