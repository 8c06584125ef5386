package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// reapCommand is the subcommand through which a host lane starts go test.
const reapCommand = "reap"

// runAndReap implements "lanes reap COMMAND ARG...". It runs the command, and meanwhile adopts and
// reaps its orphans, such as the shims of detached tasks. Their CPU time then counts toward
// this process instead of init.
func runAndReap(args []string) (int, error) {
	if len(args) == 0 {
		return 0, errors.New("got no command")
	}
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return 0, fmt.Errorf("become a subreaper: %w", err)
	}
	if err := disableDefaultHugePages(); err != nil {
		return 0, fmt.Errorf("disable transparent huge pages: %w", err)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return 0, fmt.Errorf("wait for %s: %w", args[0], err)
		}
		if pid != cmd.Process.Pid {
			continue
		}
		if status.Signaled() {
			return 0, fmt.Errorf("%s was killed by %s", args[0], unix.SignalName(status.Signal()))
		}
		return status.ExitStatus(), nil
	}
}
