//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// againAsRoot runs this program in the outer namespace of an ordinary user, where files can have
// many owners, and returns its exit status.
func againAsRoot() int {
	self, err := os.Executable()
	if err == nil {
		err = os.Setenv("DEWAR_IMAGES", string(image.Here()))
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
