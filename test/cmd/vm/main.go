package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

// The exit statuses of vm itself, as in timeout(1) and env(1). All others are the command's.
const (
	statusTimeout = 124
	statusBroken  = 125
)

var errTimeout = errors.New("timed out")

func main() {
	// Child processes are killed when this thread exits (Pdeathsig), so keep it.
	runtime.LockOSThread()
	if os.Getpid() == 1 && os.Args[0] == initProgram {
		runInit()
	}
	if len(os.Args) > 1 && os.Args[1] == serviceCommand {
		runService()
		os.Exit(0)
	}
	if len(os.Args) > 1 && os.Args[1] == execJobCommand {
		status, err := joinAndExec(os.Args[2:])
		fmt.Fprintf(os.Stderr, "vm: %v\n", err)
		os.Exit(status)
	}
	c, err := parseFlags(os.Args[1:], os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		os.Exit(0)
	}
	status := statusBroken
	if err == nil {
		status, err = c.run()
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "vm: %v\n", err)
	}
	os.Exit(status)
}

// run boots a guest for c and returns vm's exit status.
func (c config) run() (int, error) {
	ctx, cancel := context.WithTimeoutCause(context.Background(), c.Timeout, fmt.Errorf("%w (%v)", errTimeout, c.Timeout))
	defer cancel()
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	defer stop()
	m, modules, j, err := c.prepare()
	if err != nil {
		return statusBroken, err
	}
	if c.Fetch {
		return 0, nil
	}
	// qemu and virtiofsd inherit the value from this thread. A container may deny it even to root.
	if err := syscall.Setpriority(syscall.PRIO_PROCESS, 0, c.Nice); err != nil {
		fmt.Fprintf(os.Stderr, "vm: warning: set the nice value %d: %v\n", c.Nice, err)
	}
	start := time.Now()
	status, err := boot(ctx, m, func(w io.Writer) error { return writeInitramfs(w, modules, j) }, os.Stdout, os.Stderr)
	if c.Verbose {
		fmt.Fprintf(os.Stderr, "vm: %.1f s\n", time.Since(start).Seconds())
	}
	switch {
	case errors.Is(err, errTimeout):
		return statusTimeout, err
	case err != nil:
		return statusBroken, err
	}
	return status, nil
}
