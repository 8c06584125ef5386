//go:build linux && cgo

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/runc/libcontainer"
	"github.com/sirupsen/logrus"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
)

// enterRequest is a command to execute inside a run that is alive.
type enterRequest struct {
	dir        string
	keepGroups bool     // stay in the control groups of the caller
	env        []string // replace variables of the run with these names
	command    []string
}

func visitOf(dir string, rest []string, beside bool) enterRequest {
	v := enterRequest{dir: dir, keepGroups: beside, command: rest}
	if at := slices.Index(rest, "--"); at >= 0 {
		v.env, v.command = rest[:at], rest[at+1:]
	}
	if len(v.command) == 0 {
		v.command = []string{"/bin/sh"}
	}
	return v
}

// enterMain returns only if the command could not be executed.
func enterMain(v enterRequest) int {
	logrus.SetOutput(io.Discard)
	fmt.Fprintln(os.Stderr, "dewar-container:", enter(v))
	return exitSystem
}

// enter starts a command inside a run and then replaces this process by @hold. It
// returns only with an error.
func enter(v enterRequest) error {
	if errno := startError(); errno != 0 {
		return fmt.Errorf("make a mount namespace of our own: %w", errno)
	}
	dir, err := filepath.Abs(v.dir)
	if err != nil {
		return err
	}
	w, err := container.Read(dir)
	if err != nil {
		return err
	}
	if os.Geteuid() != 0 && !inOuter() {
		return fmt.Errorf("enter %s: %w", w.Run, enterOuter(dir))
	}
	if err := keepOutput(); err != nil {
		return err
	}
	in, err := enterBox(dir, w, v)
	if err != nil {
		return fmt.Errorf("enter %s: %w", w.Run, err)
	}
	return in.hold("enter", dir, v.command[0], limits(w))
}

func enterBox(dir string, w container.Setup, v enterRequest) (*innerProcess, error) {
	box, err := libcontainer.Load(filepath.Join(dir, container.StateName), container.BoxID)
	if err != nil {
		return nil, err
	}
	state, err := box.State()
	if err != nil {
		return nil, err
	}
	if status, err := box.Status(); err != nil || status != libcontainer.Running {
		return nil, fmt.Errorf("it does not run any more, or not yet (%v)", status)
	}
	if !v.keepGroups {
		if err := joinGroups(state.InitProcessPid); err != nil {
			return nil, err
		}
	}
	if err := copyPriority(state.InitProcessPid); err != nil {
		return nil, err
	}
	// Check again: the run may have ended and its pid may have been reused while this
	// process read from it.
	if status, err := box.Status(); err != nil || status != libcontainer.Running {
		return nil, fmt.Errorf("it has just ended (%v)", status)
	}
	s, err := newStage(dir, w)
	if err != nil {
		return nil, err
	}
	// libcontainer starts in this directory; inside the run it has another root.
	if err := s.makeFinalRoot(); err != nil {
		return nil, fmt.Errorf("make a place to start from: %w", err)
	}
	in, err := newInside(w, s.self)
	if err != nil {
		return nil, err
	}
	in.process.Env = v.environ(in.process.Env, state.InitProcessPid, w)
	in.args("exec", v.command)
	return in, in.start(box)
}

// environ returns the environment of the command: that of the run, with some changes.
func (v *enterRequest) environ(env []string, first int, w container.Setup) []string {
	env = without(env, "NOTIFY_SOCKET") // only the run itself may report that it is ready
	extra := slices.Clone(v.env)
	if term := os.Getenv("TERM"); term != "" {
		extra = append(extra, "TERM="+term)
	}
	if pid := mainInside(first, w); v.keepGroups && pid != "" {
		extra = append(extra, "DEWAR_PID="+pid)
	}
	for _, e := range extra {
		name, _, _ := strings.Cut(e, "=")
		env = append(without(env, name), e)
	}
	return env
}

// mainInside returns the pid of the run's command as seen inside. The first process is
// either the command itself or the init process whose first child it is. It returns ""
// if the command cannot be found.
func mainInside(first int, w container.Setup) string {
	if w.Isolation.PID != "private" {
		return strconv.Itoa(first)
	}
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", first, first))
	if err != nil || len(strings.Fields(string(children))) == 0 {
		return ""
	}
	status, err := os.ReadFile("/proc/" + strings.Fields(string(children))[0] + "/status")
	if err != nil {
		return ""
	}
	_, numbers, _ := strings.Cut(string(status), "\nNSpid:")
	numbers, _, _ = strings.Cut(numbers, "\n")
	all := strings.Fields(numbers)
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1]
}

// copyPriority gives this process the priority and the OOM score adjustment of the
// process pid. Otherwise the command would keep those of the caller, which may be
// protected from OOM kills. A process that may not raise its own priority keeps it.
func copyPriority(pid int) error {
	score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid))
	if err == nil {
		err = os.WriteFile("/proc/self/oom_score_adj", score, 0)
	}
	if err != nil && !errors.Is(err, unix.EACCES) {
		return fmt.Errorf("take over the run's OOM score: %w", err)
	}
	nice, err := unix.Getpriority(unix.PRIO_PROCESS, pid)
	if err == nil {
		err = unix.Setpriority(unix.PRIO_PROCESS, 0, 20-nice) // the system call returns 20-nice
	}
	if err != nil && !errors.Is(err, unix.EACCES) {
		return fmt.Errorf("take over the run's priority: %w", err)
	}
	return nil
}

// without returns an environment without one variable.
func without(env []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(e string) bool { return strings.HasPrefix(e, name+"=") })
}

// keepOutput copies stdout and stderr to the descriptors that newInside uses.
func keepOutput() error {
	for from, to := range map[int]int{1: keptStdout, 2: keptStderr} {
		if err := unix.Dup3(from, to, unix.O_CLOEXEC); err != nil {
			return fmt.Errorf("keep descriptor %d: %w", from, err)
		}
	}
	return nil
}
