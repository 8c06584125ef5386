package main

import (
	"cmp"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// lane is one environment in which tests run.
type lane struct {
	name        string
	description string
	tree        string   // the module's root
	env         []string // added to the environment
	bin         string   // programs that only this lane uses; empty if they are shared
	exec        string   // the value of go test -exec, if any
	guestArgv   []string // replaces go test in a guest lane; the -run pattern is appended

	packages    []string      // import paths; nil in a guest lane
	run         string        // the default for -run
	skip        string        // the value of go test -skip, if any
	idleTimeout time.Duration // stop the lane if it prints nothing for this long; 0 means never
	secondary   bool          // may run alongside any other lane; see runLanes
	alone       bool          // runs alongside no other lane
	cacheable   bool          // the tests do not use the programs, so go test may reuse their results
	race        bool          // use the race detector
	raceDir     string        // receives the reports of the race detector; set if it is used

	// accept reports whether a failure with this output is an accepted difference from the
	// release. It is nil in the lanes that run the tree's own tests.
	accept func(t testID, output string) bool
}

func (l *lane) isGuest() bool { return l.guestArgv != nil }

// command returns the command that runs the lane's tests and prints their events.
func (l *lane) command(o options) *exec.Cmd {
	o.run = cmp.Or(o.run, l.run)
	o.race = o.race && l.race
	argv := append(slices.Clip(l.guestArgv), o.run)
	if !l.isGuest() {
		argv = append([]string{"/proc/self/exe", reapCommand, "go", "test", "-json"}, o.goTestFlags()...)
		if !l.cacheable {
			argv = append(argv, "-count=1")
		}
		if l.skip != "" {
			argv = append(argv, "-skip", l.skip)
		}
		if l.exec != "" {
			argv = append(argv, "-exec", l.exec)
		}
		argv = append(argv, o.packages...)
	}
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = l.tree
	cmd.Env = slices.Concat([]string{propertySeed}, os.Environ(), l.env) // the last value of a variable counts
	if !o.short {
		cmd.Env = append(cmd.Env, needs.SlowEnv+"=1")
	}
	if o.ci {
		cmd.Env = append(cmd.Env, needs.CIEnv+"=1")
	} else {
		cmd.Env = append(cmd.Env, needs.CIEnv+"=")
	}
	if l.raceDir != "" {
		// Reports go to files, because the stderr of most child processes is discarded. By
		// default every process would also sleep for a second before it exits.
		cmd.Env = append(cmd.Env, "GORACE=atexit_sleep_ms=0 log_path="+filepath.Join(l.raceDir, "race"))
	}
	cmd.Stderr = os.Stderr
	return cmd
}

// propertySeed makes property tests repeatable, so that a commit fails for its own reasons. A
// plain go test and make soak use random seeds.
const propertySeed = "RAPID_SEED=1"

// exitGuestTimeout is the exit status of test/cmd/vm if a guest did not finish in time.
const exitGuestTimeout = 124

// runOnce runs the tests and writes their output to w. It returns an error only if the tests
// could not be run, not if they fail.
func (l *lane) runOnce(w io.Writer, o options) (results, error) {
	cmd := l.command(o)
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return results{}, err
	}
	start := time.Now()
	if err := cmd.Start(); err != nil {
		return results{}, err
	}
	events := newEventReader(l.name, w)
	events.accept = l.accept
	output := &idleReader{Reader: stdout, timeout: l.idleTimeout, onIdle: func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have exited
	}}
	readErr := events.readAll(output)
	wasIdle := output.stop()
	waitErr := cmd.Wait()
	if readErr != nil {
		return results{}, readErr
	}
	if _, ok := errors.AsType[*exec.ExitError](waitErr); waitErr != nil && !ok {
		return results{}, waitErr
	}
	r := events.results
	r.Elapsed = time.Since(start)
	r.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	if l.bin != "" {
		r.Leaked = killLeaked(l.bin)
	}
	r.TimedOut = wasIdle || l.isGuest() && cmd.ProcessState.ExitCode() == exitGuestTimeout
	isExplained := len(r.FailedPackages) > 0 || len(r.Leaked) > 0 || r.count(accepted) > 0
	r.Broken = r.TimedOut || (waitErr != nil && !isExplained)
	races, err := printRaceReports(w, l.raceDir)
	r.Races += races
	return r, err
}

// printRaceReports prints and removes the reports in dir, and returns their number.
func printRaceReports(w io.Writer, dir string) (int, error) {
	if dir == "" {
		return 0, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		text, err := os.ReadFile(path)
		if err != nil {
			return 0, err
		}
		printf(w, "%s", text)
		if err := os.Remove(path); err != nil {
			return 0, err
		}
	}
	return len(entries), nil
}
