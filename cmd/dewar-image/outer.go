//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// parentVariable has the pid of the program that has called againAsRoot.
const parentVariable = "_DEWAR_IMAGE_PARENT"

// dieWithParent makes a program that againAsRoot has started end with the one that started it.
func dieWithParent() error {
	parent := os.Getenv(parentVariable)
	if parent == "" {
		return nil
	}
	runtime.LockOSThread() // the signal is set for one thread, which has to last
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0); err != nil {
		return fmt.Errorf("set the parent-death signal: %w", err)
	}
	if strconv.Itoa(os.Getppid()) != parent {
		return errors.New("the program that asked for the image has ended")
	}
	return nil
}

// againAsRoot runs this program in the outer namespace of an ordinary user, where files can have
// many owners, and returns its exit status.
func againAsRoot() int {
	self, err := os.Executable()
	if err == nil {
		err = errors.Join(os.Setenv("DEWAR_IMAGES", string(image.Here())), os.Setenv(parentVariable, strconv.Itoa(os.Getpid())))
	}
	if err == nil {
		err = userns.RunOuter(os.Stdout, os.Stderr, append([]string{self}, os.Args[1:]...)...)
	}
	if err == nil {
		return 0
	}
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) || exit.ExitCode() != exitSystem { // otherwise it has said why
		fmt.Fprintln(os.Stderr, "pull an image:", err)
	}
	return exitSystem
}
