package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// execJobCommand is the subcommand that joins the job's cgroups, switches the user and executes
// the command: "vm exec-job DIR:DIR UID GID GID,GID WORKDIR PATH ARG...".
const execJobCommand = "exec-job"

// drainTimeout is how long to wait, after the command has exited, for other processes to close
// its stdout and stderr.
const drainTimeout = time.Second

// run starts the command, reaps its orphans, and returns its exit status once its output has
// been sent.
func (j job) run(groups []string, frames *frameWriter) (int, error) {
	out, outDone, err := forwardPipe(frameOut, frames)
	if err != nil {
		return 0, err
	}
	errs, errDone, err := forwardPipe(frameErr, frames)
	if err != nil {
		return 0, err
	}
	null, err := os.Open(os.DevNull)
	if err != nil {
		return 0, err
	}
	if err := raiseLimits(); err != nil {
		return 0, err
	}
	args := append([]string{"vm", execJobCommand, strings.Join(groups, ":"), strconv.Itoa(j.UID), strconv.Itoa(j.GID), joinInts(j.Groups), j.Dir}, j.Args...)
	pid, err := syscall.ForkExec("/proc/self/exe", args, &syscall.ProcAttr{
		Env: j.Env, Files: []uintptr{null.Fd(), out.Fd(), errs.Fd()}, Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err := errors.Join(err, null.Close(), out.Close(), errs.Close()); err != nil {
		return 0, fmt.Errorf("start %s: %w", j.Args[0], err)
	}
	status, err := reapUntil(pid)
	if err != nil {
		return 0, err
	}
	timeout := time.After(drainTimeout)
	for _, done := range []chan error{outDone, errDone} {
		select {
		case err := <-done:
			if err != nil {
				return 0, err
			}
		case <-timeout:
			return status, nil
		}
	}
	return status, nil
}

// forwardPipe creates a pipe whose contents are sent as frames. done receives the first error,
// or nil once all writers have closed the pipe.
func forwardPipe(kind byte, frames *frameWriter) (w *os.File, done chan error, err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	done = make(chan error, 1)
	go func() {
		data := make([]byte, maxFrame)
		for {
			n, err := r.Read(data)
			if n > 0 {
				err = errors.Join(err, frames.write(kind, data[:n]))
			}
			if err == io.EOF {
				err = r.Close()
				done <- err
				return
			}
			if err != nil {
				done <- err
				return
			}
		}
	}()
	return w, done, nil
}

// reapUntil reaps children, including orphans, until pid has exited.
func reapUntil(pid int) (int, error) {
	for {
		var w syscall.WaitStatus
		got, err := syscall.Wait4(-1, &w, 0, nil)
		switch {
		case err == syscall.EINTR:
		case err != nil:
			return 0, fmt.Errorf("wait for the command: %w", err)
		case got == pid:
			return shellStatus(w), nil
		}
	}
}

// raiseLimits sets a file descriptor limit like that of a systemd service.
func raiseLimits() error {
	limit := unix.Rlimit{Cur: 1 << 16, Max: 1 << 19}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return fmt.Errorf("raise RLIMIT_NOFILE: %w", err)
	}
	return nil
}

// joinAndExec implements execJobCommand. It returns only on failure.
func joinAndExec(args []string) (status int, err error) {
	if len(args) < 6 {
		return statusBroken, fmt.Errorf("%s: got %d arguments, want at least 6", execJobCommand, len(args))
	}
	for dir := range strings.SplitSeq(args[0], ":") {
		if dir == "" {
			continue // no cgroups to join
		}
		if err := os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte("0"), 0); err != nil {
			return statusBroken, fmt.Errorf("join cgroup: %w", err)
		}
	}
	if err := becomeUser(args[1], args[2], args[3]); err != nil {
		return statusBroken, err
	}
	if err := os.Chdir(args[4]); err != nil {
		return statusBroken, err
	}
	argv := args[5:]
	path, err := exec.LookPath(argv[0])
	if err != nil {
		return 127, fmt.Errorf("find %s: %w", argv[0], err)
	}
	return 126, fmt.Errorf("execute %s: %w", path, syscall.Exec(path, argv, os.Environ()))
}

func becomeUser(uid, gid, groups string) error {
	var ids []int
	for _, text := range append([]string{uid, gid}, strings.Split(groups, ",")...) {
		id, err := strconv.Atoi(text)
		if err != nil {
			return fmt.Errorf("parse user and group IDs: %w", err)
		}
		ids = append(ids, id)
	}
	if err := syscall.Setgroups(ids[2:]); err != nil {
		return fmt.Errorf("set groups: %w", err)
	}
	if err := syscall.Setgid(ids[1]); err != nil {
		return fmt.Errorf("set gid %d: %w", ids[1], err)
	}
	if err := syscall.Setuid(ids[0]); err != nil {
		return fmt.Errorf("set uid %d: %w", ids[0], err)
	}
	return nil
}

func joinInts(list []int) string {
	var fields []string
	for _, n := range list {
		fields = append(fields, strconv.Itoa(n))
	}
	return strings.Join(fields, ",")
}
