package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/containerd/cgroups/v3"
)

// Subcommands that run in a guest.
const (
	inGuestCommand  = "in-guest"
	inCgroupCommand = "in-cgroup"
)

// runInGuest implements "lanes in-guest LIST TIMEOUT PATTERN". It runs the test binaries in
// the file LIST and prints what go test -json would. PATTERN may be empty; otherwise it
// replaces the binaries' own selection of tests.
func runInGuest(args []string, w io.Writer) (status int, err error) {
	if len(args) != 3 {
		return 0, fmt.Errorf("got %d arguments, want 3", len(args))
	}
	listFile, timeout, pattern := args[0], args[1], args[2]
	toolDir := filepath.Dir(listFile)
	binaries, err := readBinaryList(listFile)
	if err != nil {
		return 0, err
	}
	env, err := guestEnviron()
	if err != nil {
		return 0, err
	}
	parent, err := delegateControllers()
	if err != nil {
		return 0, err
	}
	for i, b := range binaries {
		argv := []string{filepath.Join(toolDir, test2jsonFile), "-t", "-p", b.Package}
		if parent != "" {
			argv = append(argv, filepath.Join(toolDir, runnerFile), inCgroupCommand, filepath.Join(parent, fmt.Sprintf("t-%d", i+1)))
		}
		if pattern != "" {
			b.Run = pattern
		}
		argv = append(argv, b.Path, "-test.v=test2json", "-test.timeout="+timeout, "-test.run="+b.Run)
		ok, err := b.runTests(argv, env, w)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", b.Package, err)
		}
		if !ok {
			status = 1
		}
	}
	if pids := killLeaked(os.Getenv("DEWAR_BIN")); len(pids) > 0 {
		return 1, json.NewEncoder(w).Encode(event{Action: leakedAction, Output: strings.Join(pids, " ")})
	}
	return status, nil
}

func readBinaryList(path string) ([]testBinary, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var binaries []testBinary
	if err := json.Unmarshal(data, &binaries); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return binaries, nil
}

// runTests runs argv, which prints the binary's events, and then prints the package's summary
// line as go test does. It reports whether the tests passed.
func (b testBinary) runTests(argv, env []string, w io.Writer) (bool, error) {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = b.Dir
	cmd.Env = append(env, "PWD="+b.Dir)
	cmd.Stdout = w
	cmd.Stderr = os.Stderr
	start := time.Now()
	err := cmd.Run()
	if _, ok := errors.AsType[*exec.ExitError](err); err != nil && !ok {
		return false, err
	}
	result := "ok  "
	if err != nil {
		result = "FAIL"
	}
	_, writeErr := fmt.Fprintf(w, "%s\t%s\t%.3fs\n", result, b.Package, time.Since(start).Seconds())
	return err == nil, writeErr
}

// guestEnviron returns the environment of the tests. An ordinary user gets a new home.
// XDG_RUNTIME_DIR is set only if the user has a systemd instance, and is kept because that
// instance looks for units there.
func guestEnviron() ([]string, error) {
	if os.Geteuid() == 0 {
		return os.Environ(), nil
	}
	dir, err := os.MkdirTemp("", "dewar-lane-")
	if err != nil {
		return nil, err
	}
	u := laneUser{UID: os.Geteuid(), GID: os.Getegid(), Name: os.Getenv("USER"), Dir: filepath.Join(dir, "u"), Lane: os.Getenv("DEWAR_LANE")}
	if err := u.makeDirs(); err != nil {
		return nil, err
	}
	env := u.environ(os.Environ())
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" {
		env = append(env, "XDG_RUNTIME_DIR="+dir) // the last value wins
	}
	return env, nil
}

// delegateControllers enables all controllers for the children of the current v2 cgroup, and
// returns its directory. It first moves this process into a child, because a cgroup with
// processes cannot have children with controllers. v1 has no such rule, so on other hosts it
// does nothing and returns "".
func delegateControllers() (string, error) {
	v1, path, err := cgroups.ParseCgroupFileUnified("/proc/self/cgroup")
	if err != nil || len(v1) > 0 || path == "" {
		return "", err
	}
	dir := filepath.Join("/sys/fs/cgroup", path)
	if err := enterNewCgroup(filepath.Join(dir, "lanes")); err != nil {
		return "", err
	}
	controllers, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
	if err != nil {
		return "", err
	}
	for name := range strings.FieldsSeq(string(controllers)) {
		if err := os.WriteFile(filepath.Join(dir, "cgroup.subtree_control"), []byte("+"+name), 0); err != nil {
			return "", fmt.Errorf("enable controller %s: %w", name, err)
		}
	}
	return dir, nil
}

func enterNewCgroup(dir string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte("0"), 0)
}

// execInCgroup implements "lanes in-cgroup DIR BINARY ARG...". It executes BINARY in the new
// cgroup DIR, and returns only on failure.
func execInCgroup(args []string) (int, error) {
	if len(args) < 2 {
		return 0, fmt.Errorf("got %d arguments, want at least 2", len(args))
	}
	if err := enterNewCgroup(args[0]); err != nil {
		return 0, err
	}
	return 0, fmt.Errorf("execute %s: %w", args[1], syscall.Exec(args[1], args[1:], os.Environ()))
}
