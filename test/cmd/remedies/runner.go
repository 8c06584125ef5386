package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
)

// remedy is a piece of code that guards against a pitfall.
type remedy struct {
	test        string // the package and the test that fails without it
	file        string
	text        string // text that occurs exactly once in the file
	replacement string // replaces it to remove the remedy
}

func (r remedy) split() (pkg, test string) {
	pkg, test, _ = strings.Cut(r.test, " ")
	return pkg, test
}

// mutate returns the contents of the file without the remedy.
func (r remedy) mutate(root string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, r.file))
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(text), r.text); n != 1 {
		return "", fmt.Errorf("%q occurs %d times in %s, want once", r.text, n, r.file)
	}
	return strings.Replace(string(text), r.text, r.replacement, 1), nil
}

// runner builds and runs tests.
type runner struct {
	dir      string
	built    map[string]string // unmodified test binaries, by package
	baseline map[string]error  // results of the unmodified tests
}

func newRunner() (*runner, error) {
	// Processes that a test leaks become our children, so that runAndReap can kill them.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "dewar-remedies-")
	if err == nil {
		err = os.Chmod(dir, 0o755) // tests run themselves as other users
	}
	return &runner{dir, map[string]string{}, map[string]error{}}, err
}

func (rn *runner) close() { os.RemoveAll(rn.dir) }

// verify checks that the test passes with the remedy and fails without it. It returns the
// test's failure message.
func (rn *runner) verify(r remedy) (message string, err error) {
	if err := rn.checkBaseline(r); err != nil {
		return "", err
	}
	text, err := r.mutate(".")
	if err != nil {
		return "", err
	}
	file, err := filepath.Abs(r.file)
	if err != nil {
		return "", err
	}
	mutated, overlay := filepath.Join(rn.dir, "cut.go"), filepath.Join(rn.dir, "overlay.json")
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{file: mutated}})
	if err := errors.Join(err, os.WriteFile(mutated, []byte(text), 0o644), os.WriteFile(overlay, replace, 0o644)); err != nil {
		return "", err
	}
	pkg, test := r.split()
	binary := filepath.Join(rn.dir, "cut.test")
	if err := build(pkg, binary, "-overlay", overlay); err != nil {
		return "", fmt.Errorf("without the remedy: %w", err)
	}
	const attempts = 5 // some remedies prevent a race, which a single run may not hit
	outcome, message := "PASS", ""
	for i := 0; i < attempts && outcome == "PASS"; i++ {
		outcome, message = rn.run(binary, pkg, test)
	}
	if outcome != "FAIL" {
		return "", fmt.Errorf("without the remedy: got %s, want FAIL: %s", outcome, message)
	}
	return message, nil
}

// checkBaseline checks, once for each test, that it passes on the unmodified tree.
func (rn *runner) checkBaseline(r remedy) error {
	if err, known := rn.baseline[r.test]; known {
		return err
	}
	pkg, test := r.split()
	binary, known := rn.built[pkg]
	if !known {
		binary = filepath.Join(rn.dir, strings.ReplaceAll(pkg, "/", "-")+".test")
		if err := build(pkg, binary); err != nil {
			return err
		}
		rn.built[pkg] = binary
	}
	var err error
	if outcome, message := rn.run(binary, pkg, test); outcome != "PASS" {
		err = fmt.Errorf("with the remedy: got %s, want PASS: %s", outcome, message)
	}
	rn.baseline[r.test] = err
	return err
}

func build(pkg, binary string, flags ...string) error {
	args := append([]string{"test", "-c", "-o", binary}, flags...)
	if out, err := exec.Command("go", append(args, "./"+pkg)...).CombinedOutput(); err != nil {
		return fmt.Errorf("build the tests: %w\n%s", err, out)
	}
	return nil
}

const (
	testTimeout   = 4 * time.Minute
	maxMessageLen = 200 // in bytes
)

// run runs one test and returns its outcome (PASS, FAIL or SKIP) and its first message.
func (rn *runner) run(binary, pkg, test string) (outcome, message string) {
	outputFile := filepath.Join(rn.dir, "output")
	err := runAndReap(outputFile, pkg, binary, "-test.v", "-test.run", "^"+strings.ReplaceAll(test, "/", "$/^")+"$")
	out, readErr := os.ReadFile(outputFile)
	if err = errors.Join(err, readErr); err != nil {
		return "an error", err.Error()
	}
	first := regexp.MustCompile(`(?m)^\s+(\w+\.go:\d+: .*(?:\n .*)?)`).FindSubmatch(out)
	if first != nil {
		message = strings.Join(strings.Fields(string(first[1])), " ")
		message = strings.ToValidUTF8(message[:min(len(message), maxMessageLen)], "")
	}
	result := regexp.MustCompile(`(?m)^\s*--- (PASS|FAIL|SKIP): ` + regexp.QuoteMeta(test) + ` \(`).FindSubmatch(out)
	if result == nil {
		return "no result", string(out[max(0, len(out)-10*maxMessageLen):])
	}
	return string(result[1]), message
}

// runAndReap runs a command with its output in a file, and then kills and reaps the processes
// that it has leaked.
func runAndReap(outputFile, dir, name string, args ...string) error {
	out, err := os.Create(outputFile)
	if err != nil {
		return err
	}
	defer out.Close()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
	if err := cmd.Start(); err != nil {
		return err
	}
	defer time.AfterFunc(testTimeout, func() { cmd.Process.Kill() }).Stop()
	exited := false
	for pid, err := 0, error(nil); err != syscall.ECHILD; pid, err = syscall.Wait4(-1, nil, 0, nil) {
		exited = exited || pid == cmd.Process.Pid
		if exited {
			killChildren()
		}
	}
	removeCgroups()
	return nil
}

// removeCgroups removes the cgroups that a test has leaked below those of test/cmd/newgroups.
func removeCgroups() {
	for _, own := range filepath.SplitList(os.Getenv("DEWAR_OWN_GROUPS")) {
		var leaked []string
		filepath.WalkDir(own, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.IsDir() && path != own {
				leaked = append(leaked, path)
			}
			return nil
		})
		for _, dir := range slices.Backward(leaked) {
			syscall.Rmdir(dir)
		}
	}
}

func killChildren() {
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, stat := range stats {
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(stat)))
		if s, err := proc.ReadStat(pid); err == nil && s.Ppid == os.Getpid() {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}
