package shim_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// TestStopSignalsAllProcesses checks that all processes of a run get one signal and the same deadline,
// whether the main process exits immediately, is the only one signaled, or leaves the other in
// a new session.
func TestStopSignalsAllProcesses(t *testing.T) {
	needs.Time(t)
	const server = `sh -c 'trap "echo asked >> output; sleep 1.5; echo saved >> output; exit" TERM; sleep 0.01; echo up > up; while :; do sleep 0.01; done'`
	for name, c := range map[string]struct {
		script string
		to     task.StopTo
		orphan bool
	}{
		"wrapper": {server + "; echo over", task.StopGroup, false},
		"main":    {server + " & wait", task.StopMain, false},
		"session": {"setsid " + server + " & wait", task.StopGroup, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := start(t)
			id := f.spawn("p", c.script)
			waitFor(t, "the process to start", func() bool { return f.sandboxFile("up") == "up\n" })
			end := proc.BootTime() + int64(waitTimeout)
			if err := f.conn.Do(client.Stop(id, 15, c.to, end)); err != nil {
				t.Fatal(err)
			}
			s := f.waitEnded(id)
			if c.orphan && s.Orphans > 0 { // the server may have exited before the shim saw the main process exit
				if err := f.conn.Do(client.Stop(id, 15, c.to, end)); err != nil {
					t.Fatal(err)
				}
				f.waitEvent(protocol.EventEmptied, id)
			}
			if got := f.sandboxFile("output"); got != "asked\nsaved\n" || s.Signal != 15 {
				t.Errorf("output %q, status %+v", got, s)
			}
		})
	}
	t.Run("stubborn", func(t *testing.T) {
		t.Parallel()
		f := start(t)
		id := f.spawn("p", ignoreTermScript+"sleep 1000")
		f.waitEvent(protocol.EventStarted, id)
		waitFor(t, "the process to start", func() bool { return exists(f.dir.Sandbox() + "/member") })
		end := proc.BootTime() + int64(1500*time.Millisecond)
		if err := f.conn.Do(client.Stop(id, 15, task.StopGroup, end)); err != nil {
			t.Fatal(err)
		}
		if s := f.waitEnded(id); s.EndedBoot < end || alive(f.readPidFile("member")) {
			t.Errorf("the process was not killed at its deadline: %+v", s)
		}
	})
}

// TestStopSparesCleanup checks that a command which a signal handler starts gets no signal,
// whatever makes the shim signal the run's processes again.
func TestStopSparesCleanup(t *testing.T) {
	needs.Time(t)
	const (
		cleanup = `sh -c "touch cleaning; sleep 1; echo cleaned > output"`
		started = ` & until [ -e cleaning ]; do sleep 0.01; done`
		later   = `sleep 0.02; ` // in a later clock tick than the signal
	)
	for name, c := range map[string]struct {
		handler string
		to      task.StopTo
		again   bool // a second stop request follows
	}{
		"main process exits":        {later + cleanup + started, task.StopGroup, false},
		"only main was signaled":    {cleanup + started, task.StopMain, false},
		"new session during search": {"setsid " + cleanup, task.StopGroup, false},
		"repeated request":          {`trap : TERM; ` + cleanup, task.StopGroup, true},
		"request for the orphans":   {"setsid " + cleanup + started, task.StopMain, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := start(t)
			script := "trap '" + c.handler + "; exit' TERM; touch up; while :; do sleep 0.01; done"
			if strings.HasSuffix(name, "search") {
				script = f.delayAdoption() + script
			}
			id := f.spawn("p", script)
			waitFor(t, "the process to start", func() bool { return exists(f.dir.Sandbox() + "/up") })
			end := proc.BootTime() + int64(waitTimeout)
			if err := f.conn.Do(client.Stop(id, 15, c.to, end)); err != nil {
				t.Fatal(err)
			}
			if c.again {
				waitFor(t, "the cleanup to start", func() bool { return exists(f.dir.Sandbox() + "/cleaning") })
				if err := f.conn.Do(client.Stop(id, 15, task.StopGroup, end)); err != nil {
					t.Fatal(err)
				}
			}
			waitFor(t, "the cleanup to finish", func() bool { return exists(f.dir.Sandbox() + "/output") })
		})
	}
}

// TestSignalReachesChildOfExitingProcess covers a child in another session that is reparented
// because its parent dies of the same signal. It has no environment that names its run.
func TestSignalReachesChildOfExitingProcess(t *testing.T) {
	f := start(t)
	id := f.spawn("p", f.delayAdoption()+"env -i "+daemonScript("sleep 1000")+"touch up; wait")
	waitFor(t, "the processes to start", func() bool { return exists(f.dir.Sandbox() + "/up") })
	if err := f.conn.Do(client.Signal(id, 15, task.StopGroup)); err != nil {
		t.Fatal(err)
	}
	child := f.readPidFile("orphan")
	waitFor(t, "the child to die of the signal", func() bool { return !alive(child) })
}

// TestSignals checks that signals are recorded before delivery, go to the group or to the main
// process, and reach stopped processes.
func TestSignals(t *testing.T) {
	f := start(t)
	counting := `n=0; trap 'n=$((n+1)); echo main $n' TERM USR1; (trap 'echo child' TERM USR1; echo up; while :; do sleep 0.01; done) & echo up; while :; do sleep 0.01; done`
	id := f.spawn("p", counting)
	f.waitEvent(protocol.EventStarted, id)
	has := func(what string, n int) {
		t.Helper()
		waitFor(t, fmt.Sprintf("%d occurrences of %q in the log", n, what), func() bool { return strings.Count(f.log(id, "stdout"), what) == n })
	}
	has("up", 2)
	if err := f.conn.Do(client.Signal(id, 10, task.StopMain)); err != nil {
		t.Fatal(err)
	}
	has("main 1", 1)
	if err := f.conn.Do(client.Signal(id, 15, task.StopGroup)); err != nil {
		t.Fatal(err)
	}
	if got := f.status(id).Signals; fmt.Sprint(got) != "[10 15]" {
		t.Errorf("recorded: %v", got)
	}
	has("main 2", 1)
	has("child", 1)
	if err := syscall.Kill(-f.status(id).Pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if err := f.conn.Do(client.Signal(id, 15, task.StopGroup)); err != nil {
		t.Fatal(err)
	}
	has("main 3", 1)
	if err := f.conn.Do(client.Kill(id)); err != nil {
		t.Fatal(err)
	}
	s := f.waitEnded(id)
	if s.Signal != 9 || fmt.Sprint(s.Signals) != "[10 15 9]" {
		t.Errorf("status %+v", s)
	}
	// A run that has ended gets no signal, and there is no error.
	if err := f.conn.Do(client.Signal(id, 15, task.StopGroup)); err != nil {
		t.Error(err)
	}
	if err := f.conn.Do(client.Signal(run("unknown", 1), 15, task.StopGroup)); err == nil {
		t.Error("a signal to an unknown run was accepted")
	}
}

// TestSignalBeforeExec checks that a signal requested before execve is delivered to the
// command.
func TestSignalBeforeExec(t *testing.T) {
	needs.Time(t)
	saturateCPUs(t)
	f := start(t)
	for i := range 20 {
		id := run("p", i)
		if err := f.trySpawn(id, "sleep 1000"); err != nil {
			t.Fatal(err)
		}
		if err := f.conn.Do(client.Signal(id, 15, task.StopGroup)); err != nil {
			t.Fatal(err)
		}
		if s := f.waitEnded(id); s.Signal != 15 || s.Error != "" || s.StartedBoot == 0 {
			t.Errorf("status %+v", s)
		}
		id = run("q", i)
		if err := f.trySpawn(id, "sleep 1000"); err != nil {
			t.Fatal(err)
		}
		if err := f.conn.Do(client.Kill(id)); err != nil {
			t.Fatal(err)
		}
		if s := f.waitEnded(id); s.Signal != 9 || s.Error != "" {
			t.Errorf("status %+v", s)
		}
	}
}

// shellChainScript returns a script that starts a chain of shells. Each starts the next in a new
// session, and then runs command. The last one creates NAME.finished instead. The length also
// limits the zombies that the chain can leave if the shim does not reap them.
func shellChainScript(name, command string) string {
	const length = 2000 // the shim usually needs fewer than 50
	generation := fmt.Sprintf(`if [ $1 = 0 ]; then : > $0.finished; else setsid sh $0 $(($1 - 1)) & %s; fi`, command)
	return fmt.Sprintf("echo '%s' > %[2]s; sh %[2]s %d & sleep 1000", generation, name, length)
}

// TestClear checks that no process survives Clear, whatever it does.
func TestClear(t *testing.T) {
	withAndWithoutScan(t, func(t *testing.T, opts ...option) {
		f := start(t, opts...)
		scripts := map[string]string{
			"plain":     "sleep 1000",
			"stubborn":  "trap '' TERM; while :; do sleep 0.05; done",
			"tree":      "(sleep 1000 & setsid sleep 1000 & env -i setsid sleep 1000 & wait) & sleep 1000 & wait",
			"stopped":   "kill -STOP $$",
			"respawner": shellChainScript("respawner", "sleep 0.02"),
			// A process of this chain has already died when the shim examines it.
			"hasty": shellChainScript("hasty", "exit"),
		}
		for name, script := range scripts {
			f.waitEvent(protocol.EventStarted, f.spawn(name, script))
		}
		time.Sleep(100 * time.Millisecond) // let the respawner start some generations
		below := descendants(t, f.cmd.Process.Pid)
		if err := f.conn.Do(client.Clear()); err != nil {
			t.Fatal(err)
		}
		f.waitEvent(protocol.EventCleared, task.RunID{})
		supervisor := f.hello.SupervisorPid
		for _, pid := range descendants(t, f.cmd.Process.Pid) {
			if pid != supervisor {
				t.Errorf("process %d is still alive; before: %v", pid, below)
			}
		}
		for name := range scripts {
			s := f.status(run(name, 0))
			if s.State != protocol.Ended || s.Signal != 9 || fmt.Sprint(s.Signals) != "[9]" {
				t.Errorf("%s: status %+v", name, s)
			}
			if exists(f.dir.Sandbox() + "/" + name + ".finished") {
				t.Errorf("%s: the chain reached its end before the shim killed it", name)
			}
		}
		// The task can continue afterwards.
		if s := f.waitEnded(f.spawn("after", "true")); s.Exit != 0 {
			t.Errorf("status %+v", s)
		}
	})
}

// descendants reads the processes only once, because a fork chain has a new one every time.
func descendants(t *testing.T, root int) []int {
	t.Helper()
	var list []int
	all := processes(t)
	below := map[int]bool{root: true}
	for grown := true; grown; {
		grown = false
		for _, p := range all {
			if below[p.Ppid] && !below[p.Pid] && !p.Dead() {
				below[p.Pid], grown = true, true
				list = append(list, p.Pid)
			}
		}
	}
	return list
}

// TestClearManyRuns clears many live runs.
func TestClearManyRuns(t *testing.T) {
	n := min(soak.Times(t, 100), 10_000)
	f := start(t, withBinary(t))
	for i := range n {
		if err := f.trySpawn(run("p", i), "", withArgs("/bin/sleep", "1000")); err != nil {
			t.Fatal(err)
		}
	}
	began := time.Now()
	if err := f.conn.Do(client.Clear()); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventCleared, task.RunID{})
	t.Logf("clearing %d took %v", n, time.Since(began))
	g, err := f.conn.List()
	if err != nil || len(g.Runs) != n {
		t.Fatalf("%d runs are listed, %v", len(g.Runs), err)
	}
	for _, run := range g.Runs {
		if run.State != protocol.Ended {
			t.Errorf("got %v, want an ended run", run)
		}
	}
}
