package command_test

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// TestProbeResults checks the result for each way in which a command can exit.
func TestProbeResults(t *testing.T) {
	withAndWithoutCgroups(t, func(f *fixture) {
		if err := os.WriteFile(f.dir.Sandbox()+"/text", []byte("no program"), 0o644); err != nil {
			f.Fatal(err)
		}
		for _, c := range []struct {
			name    string
			command command.Command
			outcome judge.Outcome
			reason  string // beginning of the reason
			excerpt string
		}{
			{"success", f.shell("c", "echo fine; echo really >&2"), judge.OK, "", "fine really"},
			{"argv", f.argv("c", "printf", "<%s>", "a b", "$HOME"), judge.OK, "", "<a b><$HOME>"},
			{"status", f.shell("c", "echo no; exit 3"), judge.Fail, "exit status 3", "no"},
			{"signal", f.shell("c", "kill -SEGV $$"), judge.Fail, "the command was killed by SIGSEGV (11)", ""},
			{"killed", f.shell("c", "kill -KILL $$"), judge.Fail, "the command was killed by SIGKILL (9)", ""},
			{"after a kill", f.shell("c", "exit 0"), judge.OK, "", ""},
			{"escapes", f.shell("c", `printf '\033[31mred\n\xff'`), judge.OK, "", "\ufffd[31mred \ufffd"},
			{"not in PATH", f.argv("c", "no-such-program"), judge.Misconfigured, `execute "no-such-program": no such file or directory`, ""},
			{"missing", f.argv("c", "/no/such/program"), judge.Misconfigured, `execute "/no/such/program": no such file or directory`, ""},
			{"not executable", f.argv("c", "/etc/passwd"), judge.Misconfigured, `execute "/etc/passwd": permission denied`, ""},
			{"missing in the sandbox", f.argv("c", "./check"), judge.Fail, `execute "./check": no such file or directory`, ""},
			{"missing in the sandbox, absolute path", f.argv("c", f.dir.Sandbox()+"/check"), judge.Fail, "execute ", ""},
			{"not executable yet", f.argv("c", "./text"), judge.Fail, `execute "./text": permission denied`, ""},
			{"shell command not found", f.shell("c", "no-such-program"), judge.Fail, "exit status 127", "/bin/bash: line 1: no-such-program: command not found"},
		} {
			prober := f.Prober(c.command)
			result := prober.Probe(time.Now().Add(testTimeout))
			if result.Outcome != c.outcome || !strings.HasPrefix(result.Reason, c.reason) || result.Reason != "" && c.reason == "" || result.Excerpt != c.excerpt {
				f.Errorf("%s: got %+v, want outcome %v and reason %q", c.name, result, c.outcome, c.reason)
			}
			if err := prober.Close(); err != nil {
				f.Error(err)
			}
		}
	})
}

// The result does not wait for a grandchild that keeps the pipe open, and the grandchild is
// killed.
func TestGrandchildHoldsPipe(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	withAndWithoutCgroups(t, func(f *fixture) {
		for _, text := range []string{"sleep 1000 & echo said; exit 0", "setsid sleep 1000 & setsid -f sleep 1000; echo said; exit 0"} {
			r := f.run(f.shell("c", text))
			if !r.OK() || trimmed(r.Output) != "said" || r.Duration > testTimeout/2 {
				f.Errorf("%s: got %+v, want prompt success with output \"said\"", text, r)
			}
			f.waitUntilAllExited()
		}
	})
}

// TestTimeout repeatedly runs commands that fork and time out. The results arrive in
// time, and no process or zombie is left.
func TestTimeout(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	needs.Time(t)
	withAndWithoutCgroups(t, func(f *fixture) {
		const parallel, timeout = 4, 100 * time.Millisecond
		times := soak.Promised(f, 52, 5000)
		end := time.Now().Add(testTimeout)
		var worst, conclusive atomic.Int64
		var wg sync.WaitGroup
		for i := range parallel {
			wg.Go(func() {
				prober := f.Prober(f.shell("c"+strconv.Itoa(i), "sleep 1000 & (setsid sleep 1000 &) ; setsid -f sleep 1000; echo going; sleep 1000"))
				defer prober.Close()
				for i := 0; i < times/parallel || conclusive.Load() == 0 && time.Now().Before(end); i++ {
					start := time.Now()
					result := prober.Probe(start.Add(timeout))
					elapsed := time.Since(start)
					worst.Store(max(worst.Load(), int64(elapsed)))
					if result.Outcome == judge.Inconclusive {
						continue // killing the previous processes took too long: without cgroups, every process on the host is examined
					}
					conclusive.Add(1)
					if result.Outcome != judge.Fail {
						f.Errorf("Outcome = %v, want %v", result.Outcome, judge.Fail)
					}
					if want := "the command timed out after "; !strings.HasPrefix(result.Reason, want) {
						f.Errorf("Reason = %q, want prefix %q", result.Reason, want)
					}
					if elapsed < timeout {
						f.Errorf("the probe returned after %v, want at least %v", elapsed, timeout)
					}
				}
			})
		}
		wg.Wait()
		seen := strconv.FormatInt(conclusive.Load(), 10) + " results, timeout 100ms, slowest after " + time.Duration(worst.Load()).String()
		soak.Record(f, "exec checks that fork and time out", times, seen)
		f.Log(seen)
		if n := conclusive.Load(); n == 0 {
			f.Errorf("all %d probes were inconclusive", times)
		}
		if time.Duration(worst.Load()) > testTimeout/2 { // a busy host can stall for seconds
			f.Error("a probe returned far too late")
		}
		if f.tree == nil {
			return
		}
		for end := time.Now().Add(testTimeout); ; time.Sleep(10 * time.Millisecond) { // they are killed in the background
			left, err := f.tree.Checks().Procs()
			if err == nil && len(left) == 0 {
				return
			}
			if err != nil || time.Now().After(end) {
				f.Errorf("processes left in the cgroup: %v, %v", left, err)
				return
			}
		}
	})
}

// A command that uses 2 GiB is killed, and no other process.
func TestMemoryLimit(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	needs.Time(t)
	needs.Program(t, "python3")
	f := newFixture(t, newCgroupTree(t, "memory"))
	prober := f.Prober(f.argv("greedy", "python3", "-c", "x = [b'x' * (1 << 20) for i in range(2048)]"))
	defer prober.Close()
	for range 2 { // the second time, only the new OOM kill counts
		result := prober.Probe(time.Now().Add(4 * testTimeout)) // guests are slow to fill memory
		if result.Outcome != judge.Fail || result.Reason != "out of memory (limit 256 MB)" {
			t.Errorf("got %+v, want an out-of-memory failure", result)
		}
	}
	if r := f.run(f.shell("modest", "exit 7")); r.Exit != 7 || r.OOMLimit != 0 {
		t.Errorf("got %+v, want exit status 7 and no OOM kill", r)
	}
}

// A fork bomb is stopped by its limit, and then killed completely.
func TestForkBomb(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	f := newFixture(t, newCgroupTree(t, "pids"))
	limit := int(sandbox.CommandBudget().Pids)
	// Without the limit, it stops growing at 1,024 processes.
	const bomb = `bomb() { [ $1 = 0 ] && exec sleep 1000; bomb $(($1 - 1)) | bomb $(($1 - 1)) & }; bomb 10; sleep 1000`
	prober := f.Prober(f.shell("bomb", bomb))
	done := make(chan struct{})
	go func() { prober.Probe(time.Now().Add(2 * testTimeout)); close(done) }()
	seen := 0
	for end := time.Now().Add(testTimeout); seen < limit*3/4; time.Sleep(time.Millisecond) {
		pids, err := f.tree.Check("bomb").Procs()
		if err != nil {
			t.Error(err)
		}
		seen = max(seen, len(pids))
		// Procs reads one hierarchy after another. Only those that still exist have run at the same time.
		pids = slices.DeleteFunc(pids, func(pid int) bool { return syscall.Kill(pid, 0) == syscall.ESRCH })
		if len(pids) > limit || time.Now().After(end) {
			t.Errorf("saw %d processes, %d at the same time, limit %d", seen, len(pids), limit)
			break
		}
	}
	if err := prober.Close(); err != nil {
		t.Error(err)
	}
	<-done
}

// User, groups, directory, umask and environment are those of the process, and none of our own
// are visible.
func TestExecutionContext(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	t.Setenv("SECRET_OF_OURS", "1")
	withAndWithoutCgroups(t, func(f *fixture) {
		f.spec.Nice = 5
		f.spec.Rlimits = []protocol.Rlimit{{Resource: syscall.RLIMIT_NOFILE, Soft: 77, Hard: 78}}
		c := f.shell("c", "id -u; id -g; id -G; pwd; umask; nice; ulimit -n; grep NoNewPrivs /proc/self/status; ls /proc/self/fd | wc -l; echo $(env | cut -d= -f1 | sort); echo $DEWAR_COMMAND $DEWAR_PID $MORE; touch made; echo /dev/stdout >/dev/stdout")
		c.Main, c.Env = 1234, []string{"MORE=more", "HOME=/elsewhere"}
		r := f.run(c)
		account := strconv.Itoa(f.spec.UID)
		group := strconv.Itoa(f.spec.GID)
		want := []string{account, group, group, f.dir.Sandbox(), "0027", "5", "77", "NoNewPrivs:\t1", "4",
			"DEWAR_COMMAND DEWAR_PID DEWAR_PROCESS DEWAR_RUN DEWAR_TASK_ID HOME MORE PATH PWD SHLVL _", "c 1234 more", "/dev/stdout"}
		got := strings.Split(trimmed(r.Output), "\n")
		if os.Geteuid() != 0 {
			got[2] = group // an ordinary user keeps its groups
		}
		if !slices.Equal(got, want) {
			f.Errorf("got  %q\nwant %q; %+v", got, want, r)
		}
		info, err := os.Stat(f.dir.Sandbox() + "/made")
		if err != nil {
			f.Fatal(err)
		}
		if owner := info.Sys().(*syscall.Stat_t).Uid; int(owner) != f.spec.UID {
			f.Errorf("the created file is owned by uid %d", owner)
		}
		if err := os.Remove(f.dir.Sandbox() + "/made"); err != nil {
			f.Fatal(err)
		}
	})
}

// The tail of a large output is kept, and a command with endless output is stopped.
func TestLargeOutput(t *testing.T) {
	withAndWithoutCgroups(t, func(f *fixture) {
		r := f.run(f.shell("c", "head -c 20M /dev/zero; seq 1000 100000"))
		if !r.OK() {
			f.Errorf("exit status = %d, want 0", r.Exit)
		}
		if len(r.Output) != 4096 {
			f.Errorf("len(Output) = %v, want 4096", len(r.Output))
		}
		lines := strings.Split(trimmed(r.Output), "\n")
		if lines[len(lines)-1] != "100000" {
			f.Errorf(`last line = %q, want "100000"`, lines[len(lines)-1])
		}
		c := f.shell("c", "ulimit -t 120; exec yes")
		c.TailSize = 10
		start, within := time.Now(), 300*time.Millisecond
		r = f.Run(c, start.Add(within))
		for ; len(r.Output) == 0 && within < testTimeout; r = f.Run(c, start.Add(within)) { // the command had not started to write
			start, within = time.Now(), 2*within
		}
		if !r.TimedOut || len(r.Output) != 10 {
			f.Errorf("got %+v, want a timeout with 10 bytes of output", r)
		}
		if elapsed := time.Since(start); elapsed > within+5*time.Second {
			f.Errorf("the command took %v", elapsed)
		}
	})
}

// A Probe whose prober is closed returns immediately, and is inconclusive.
func TestClose(t *testing.T) {
	withAndWithoutCgroups(t, func(f *fixture) {
		prober := f.Prober(f.shell("c", "touch began; sleep 1000 & sleep 1000"))
		done := make(chan judge.Outcome)
		go func() { done <- prober.Probe(time.Now().Add(2 * testTimeout)).Outcome }()
		f.waitUntilStarted()
		if err := prober.Close(); err != nil {
			f.Error(err)
		}
		if got := <-done; got != judge.Inconclusive {
			f.Errorf("got %s, want inconclusive", got)
		}
		f.waitUntilAllExited()
		if result := prober.Probe(time.Now().Add(testTimeout)); result.Outcome != judge.Inconclusive {
			f.Errorf("probe after Close: got %+v, want inconclusive", result)
		}
	})
}

// Processes of a runner that was killed are gone before the next runner runs a command.
func TestNewRunnerKillsLeftovers(t *testing.T) {
	withAndWithoutCgroups(t, func(f *fixture) {
		left := f.Runner
		done := make(chan command.Result)
		go func() {
			done <- left.Run(f.shell("c", "setsid sleep 1000 & echo $! > began; sleep 1000"), time.Now().Add(2*testTimeout))
		}()
		f.waitUntilStarted()
		f.newRunner()
		if r := f.run(f.shell("next", "exit 0")); !r.OK() {
			f.Errorf("got %+v, want success", r)
		}
		if left := f.livePids(); len(left) > 0 {
			f.Errorf("left: %v", left)
		}
		if r := <-done; r.OK() {
			f.Errorf("got %+v, want a failure", r)
		}
		if err := left.Close(); err != nil {
			f.Error(err)
		}
	})
}
