package command_test

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
	"github.com/dewarhq/dewar/test/support/wait"
)

// withUnkillable runs a test with a command that, the first time, leaves behind a process that
// cannot be killed until the file system is closed.
func withUnkillable(t *testing.T, test func(f *fixture, fs unkillable.FS, once command.Command)) {
	needs.Root(t)
	withAndWithoutCgroups(t, func(f *fixture) {
		fs := unkillable.Mount(f)
		f.spec.UID, f.spec.GID = 0, 0 // the owner of the file system
		test(f, fs, f.shell("c", "[ -e asked ] && exit; cat "+fs.Dir+"/file & until [ -e asked ]; do sleep 0.01; done"))
	})
}

// probeUntilOrphan probes until the command has left a process behind.
func (f *fixture) probeUntilOrphan(fs unkillable.FS, prober healthcheck.Prober) {
	f.Helper()
	done := make(chan healthcheck.Result)
	go func() { done <- prober.Probe(time.Now().Add(testTimeout)) }()
	fs.WaitForRequest(f)
	if err := os.WriteFile(f.dir.Sandbox()+"/asked", nil, 0o644); err != nil {
		f.Fatal(err)
	}
	if result := <-done; result.Outcome != judge.OK || result.Latency > testTimeout/2 {
		f.Errorf("got %+v, want OK within half the timeout", result)
	}
}

// probeUntilOK probes until the result is OK.
func (f *fixture) probeUntilOK(prober healthcheck.Prober) {
	f.Helper()
	var result healthcheck.Result
	if !wait.Poll(testTimeout, func() bool {
		result = prober.Probe(time.Now().Add(testTimeout))
		return result.Outcome == judge.OK
	}) {
		f.Fatalf("got %+v, want ok", result)
	}
}

// expectInconclusive checks that a probe is inconclusive with a reason that contains the given
// text.
func (f *fixture) expectInconclusive(prober healthcheck.Prober, reason string) {
	f.Helper()
	start := time.Now()
	result := prober.Probe(start.Add(300 * time.Millisecond))
	if result.Outcome != judge.Inconclusive || !strings.Contains(result.Reason, reason) {
		f.Errorf("got %+v, want inconclusive with %q", result, reason)
	}
	if elapsed := time.Since(start); elapsed > 6*time.Second {
		f.Errorf("the probe took %v", elapsed)
	}
}

const stillExitingReason = "the previous command has not exited yet"

// The result does not wait for an unkillable process, but the next attempt does.
func TestUnkillableDescendant(t *testing.T) {
	withUnkillable(t, func(f *fixture, fs unkillable.FS, once command.Command) {
		prober := f.Prober(once)
		f.probeUntilOrphan(fs, prober)
		f.expectInconclusive(prober, stillExitingReason)
		fs.Close(f)
		f.probeUntilOK(prober)
		if err := prober.Close(); err != nil {
			f.Error(err)
		}
	})
}

// An unkillable process from an earlier supervisor's command blocks checks only until it exits.
func TestUnkillableLeftoverBlocksChecks(t *testing.T) {
	needs.Time(t)
	withUnkillable(t, func(f *fixture, fs unkillable.FS, once command.Command) {
		earlier := f.Runner
		f.probeUntilOrphan(fs, f.Prober(once))
		f.newRunner()
		one, other := f.Prober(f.shell("one", "exit 0")), f.Prober(f.shell("other", "exit 0"))
		f.expectInconclusive(one, "the commands of the previous supervisor")
		f.expectInconclusive(other, "the commands of the previous supervisor")
		fs.Close(f)
		f.probeUntilOK(one)
		f.probeUntilOK(other)
		for _, c := range []interface{ Close() error }{one, other, earlier} {
			if err := c.Close(); err != nil {
				f.Error(err)
			}
		}
	})
}

// A command that had to wait for a dying process does not fail because the remaining time was
// too short.
func TestDelayedCommandIsInconclusive(t *testing.T) {
	needs.Time(t)
	withUnkillable(t, func(f *fixture, fs unkillable.FS, once command.Command) {
		first, second := f.Prober(once), f.Prober(f.shell("c", "sleep 1000"))
		f.probeUntilOrphan(fs, first)
		if err := first.Close(); err != nil {
			f.Error(err)
		}
		done := make(chan healthcheck.Result)
		go func() { done <- second.Probe(time.Now().Add(time.Second)) }()
		time.Sleep(700 * time.Millisecond) // this delay is what is tested
		fs.Close(f)
		if result := <-done; result.Outcome != judge.Inconclusive {
			f.Errorf("got %+v, want Inconclusive", result)
		}
		if err := second.Close(); err != nil {
			f.Error(err)
		}
	})
}

// If a prober is closed before its first attempt, the next one with that name still waits for
// the processes of the first.
func TestNameReuseAfterUnusedProber(t *testing.T) {
	withUnkillable(t, func(f *fixture, fs unkillable.FS, once command.Command) {
		first, second := f.Prober(once), f.Prober(once)
		f.probeUntilOrphan(fs, first)
		for _, c := range []healthcheck.Prober{first, second} {
			if err := c.Close(); err != nil {
				f.Error(err)
			}
		}
		third := f.Prober(once)
		f.expectInconclusive(third, stillExitingReason)
		fs.Close(f)
		f.probeUntilOK(third)
		if err := third.Close(); err != nil {
			f.Error(err)
		}
	})
}

// A command that has exhausted its CPU quota does not fail for being late.
func TestCPUStarvation(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	f := newFixture(t, newCgroupTree(t, "cpu"))
	prober := f.Prober(f.shell("c", "[ -e asked ] || exit 0; "+load.BusyLoop))
	defer prober.Close()
	f.probeUntilOK(prober)
	if _, err := f.tree.Check("c").Limit(cgroup.Limits{CPUHard: 0.02}); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(f.dir.Sandbox()+"/asked", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	result := prober.Probe(time.Now().Add(time.Second))
	if result.Outcome != judge.Inconclusive || !strings.Contains(result.Reason, "; meanwhile, the CPU quota was exhausted") {
		t.Errorf("got %+v, want Inconclusive because of the CPU quota", result)
	}
}

// With many processes, the initial cleanup takes longer than the timeout of a check. It
// continues in the background, and is not restarted by each attempt.
func TestSlowCleanup(t *testing.T) {
	needs.Time(t)
	many := exec.Command("sh", "-c", "for i in $(seq 200); do sleep 1000 & done; echo; wait")
	many.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := many.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := many.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := syscall.Kill(-many.Process.Pid, syscall.SIGKILL); err != nil {
			t.Error(err)
		}
		_ = many.Wait() // it was killed
	}()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	withAndWithoutCgroups(t, func(f *fixture) {
		prober := f.Prober(f.shell("c", "exit 0"))
		wait.Until(f, "the cleanup to finish", func() bool {
			return !strings.HasPrefix(prober.Probe(time.Now().Add(time.Millisecond)).Reason, "still killing")
		})
		if err := prober.Close(); err != nil {
			f.Error(err)
		}
	})
}
