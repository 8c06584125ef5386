package machine

import (
	"fmt"
	"math/bits"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// draw returns a uniformly distributed number from lo to hi. rapid's own numbers are mostly
// small, which would make the tests' tasks short-lived.
func draw(t *rapid.T, label string, lo, hi int) int {
	return lo + rapid.Custom(func(t *rapid.T) int {
		n := 0
		for range bits.Len(uint(hi-lo)) + 3 {
			n <<= 1
			if rapid.Bool().Draw(t, "bit") {
				n++
			}
		}
		return n % (hi - lo + 1)
	}).Draw(t, label)
}

// drawOne returns one of several values.
func drawOne[T any](t *rapid.T, label string, values []T) T {
	return values[draw(t, label, 0, len(values)-1)]
}

// drawTask draws a small task with any graph that has no cycle, and any settings.
func drawTask(t *rapid.T) task.Task {
	seconds := func(name string, upper int) task.Duration {
		return task.Duration(draw(t, name, 0, upper) * 1e9)
	}
	def := task.Task{
		Name:             "t",
		MaxFailures:      drawOne(t, "task max_failures", []int{0, 0, 1, 2, 3, 4}),
		MaxConcurrency:   drawOne(t, "max_concurrency", []int{0, 0, 1, 2, 3}),
		FinalizationWait: seconds("finalization_wait", 20),
	}
	def.OOM = drawOne(t, "oom", task.OOMs)
	def.DiskAction = drawOne(t, "disk_action", task.DiskActions)
	def.Behaviors = drawOne(t, "behaviors", [][]task.Behavior{nil, {task.RequireFinal}})
	if draw(t, "announce", 0, 2) == 0 {
		def.Announce = &task.Announce{}
	}
	if draw(t, "lifecycle", 0, 1) == 0 {
		def.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{Port: "health",
			GracefulEndpoint: drawOne(t, "graceful", []string{"/quit", "/quit", ""}), GracefulShutdownWait: seconds("graceful wait", 4),
			ShutdownEndpoint: "/abort", ShutdownWait: seconds("shutdown wait", 4)}}
	}
	if draw(t, "check", 0, 3) == 0 {
		c := drawCheck(t, "health", task.Liveness, task.FailTask, task.NoAction)
		def.Check = &c
	}
	sometimes := func(name string, of int) bool { return draw(t, name, 0, of) == 0 }
	for i := range draw(t, "processes", 1, 8) {
		p := task.DefaultProcess()
		p.Name = fmt.Sprintf("p%d", i)
		p.MaxFailures = draw(t, "max_failures", 0, 3)
		p.Daemon, p.Ephemeral, p.Final, p.Leave = sometimes("daemon", 4), sometimes("ephemeral", 4), sometimes("final", 4), sometimes("leave", 3)
		p.MinDuration, p.ReadyTimeout, p.StopTimeout = seconds("min_duration", 4), seconds("ready_timeout", 8), seconds("stop_timeout", 8)
		if sometimes("pre_stop", 2) {
			p.PreStop = &task.PreStop{Cmdline: "bye", Timeout: seconds("pre_stop timeout", 6)}
		}
		if sometimes("backoff", 2) {
			p.Backoff = &task.Backoff{Max: seconds("backoff max", 12), Reset: seconds("backoff reset", 4)}
		}
		if !p.Final {
			p.Checks = drawChecks(t)
		}
		for j := range i {
			if def.Processes[j].Final == p.Final && sometimes("edge", 3) {
				p.After = append(p.After, drawEdge(t, def.Processes[j]))
			}
		}
		def.Processes = append(def.Processes, p)
	}
	return def
}

// drawEdge draws an edge from a process.
func drawEdge(t *rapid.T, from task.Process) task.Edge {
	e := task.Edge{Process: from.Name, When: drawOne(t, "when", []task.When{task.WhenStarted, task.WhenReady, task.WhenHealthy, task.WhenSuccess, task.WhenExit})}
	if e.When == task.WhenHealthy && len(from.Checks) == 0 {
		e.When = task.WhenReady
	}
	if e.CanBeLost() {
		e.OnLost = drawOne(t, "on_lost", task.OnLosts)
	}
	return e
}

// simulateRandomTask runs a random task for at most the given number of events.
func simulateRandomTask(t *rapid.T, events int) *world { return simulate(t, drawTask(t), events) }

func simulate(t *rapid.T, def task.Task, events int) *world {
	w := newWorld(t, def)
	w.settle()
	for range draw(t, "events", events/6, events) {
		if w.m.terminal() {
			break
		}
		w.step()
	}
	return w
}

// finish kills the task and simulates events until it has ended.
func (w *world) finish() {
	if w.m.terminal() {
		return
	}
	w.write(KillRequested{Grace: 5e9, By: "p"})
	w.settle()
	for range 100 + 40*len(w.task.Processes) {
		switch {
		case w.m.terminal():
			return
		case w.m.Clearing:
			w.cleared()
		default:
			boot, ok := w.m.Deadline()
			if !ok {
				w.t.Fatalf("a killed task has no deadline\n%s", w.dumpJournal())
			}
			w.now = max(w.now, boot)
		}
		w.settle()
	}
	w.t.Fatalf("the task does not finish\n%s", w.dumpJournal())
}

// The machine decides the same as the reference, breaks none of the rules that the world
// checks, and reaches the task's end.
func TestProperties(t *testing.T) {
	needs.Time(t)
	for range 4 * soak.Times(t, 1) { // rapid makes 100 of each
		rapid.Check(t, func(t *rapid.T) { simulateRandomTask(t, 150).finish() })
	}
}

// Every prefix of every journal leads to the state that the live machine had, and then to
// the same end. The same is true for a snapshot at any point with the records after it.
func TestEveryPrefixRecovers(t *testing.T) {
	needs.Time(t)
	for range 2 * soak.Times(t, 1) {
		rapid.Check(t, func(t *rapid.T) {
			w := simulateRandomTask(t, 80)
			w.finish()
			again := New(w.task)
			var snapshots []*Machine
			for i, e := range w.entries {
				if err := again.Replay(Encode(e.Seq, e.At, e.Record)); err != nil {
					t.Fatalf("record %d: %v", i, err)
				}
				again.SetDiskFull(w.checkpoints[i].state.DiskFull)
				assertSameState(t, "a replay", w.checkpoints[i], again)
				if i > 0 {
					checkCountersMonotonic(t, w.checkpoints[i-1].state, w.checkpoints[i].state)
				}
				for _, m := range snapshots {
					if err := m.Apply(e.At, e.Record); err != nil {
						t.Fatalf("record %d after a snapshot: %v", i, err)
					}
					m.SetDiskFull(again.diskFull)
					assertSameState(t, "a snapshot and its tail", w.checkpoints[i], m)
				}
				if draw(t, "snapshot", 0, 9) == 0 {
					snapshots = append(snapshots, restoreFromSnapshot(t, w.task, again))
				}
			}
		})
	}
}

// checkCountersMonotonic checks that counters never decrease, because users monitor their growth.
func checkCountersMonotonic(t *rapid.T, prev, next State) {
	checkResultCounts := func(before, now []CheckState) {
		for i := range before {
			b, n := before[i].Counts, now[i].Counts
			if n.OK < b.OK {
				t.Fatalf("check %s: OK = %v, want at least %v as before", before[i].Name, n.OK, b.OK)
			}
			if n.Failed < b.Failed {
				t.Fatalf("check %s: Failed = %v, want at least %v as before", before[i].Name, n.Failed, b.Failed)
			}
			if n.Inconclusive < b.Inconclusive {
				t.Fatalf("check %s: Inconclusive = %v, want at least %v as before", before[i].Name, n.Inconclusive, b.Inconclusive)
			}
			if n.Misconfigured < b.Misconfigured {
				t.Fatalf("check %s: Misconfigured = %v, want at least %v as before", before[i].Name, n.Misconfigured, b.Misconfigured)
			}
			if n.Snoozed < b.Snoozed {
				t.Fatalf("check %s: Snoozed = %v, want at least %v as before", before[i].Name, n.Snoozed, b.Snoozed)
			}
			if n.Missed < b.Missed {
				t.Fatalf("check %s: Missed = %v, want at least %v as before", before[i].Name, n.Missed, b.Missed)
			}
		}
	}
	checkResultCounts(prev.Checks, next.Checks)
	for i, before := range prev.Processes {
		now := next.Processes[i]
		if before.Runs > now.Runs || before.Failed > now.Failed {
			t.Fatalf("process %s had %d runs and %d failures, but now has %d and %d", now.Name, before.Runs, before.Failed, now.Runs, now.Failed)
		}
		checkResultCounts(before.Checks, now.Checks)
	}
}

func restoreFromSnapshot(t *rapid.T, def task.Task, m *Machine) *Machine {
	records, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	again := New(def)
	for _, r := range records {
		if err := again.Replay(Encode(m.Seq(), Instant{Boot: 5}, r)); err != nil {
			t.Fatal(err)
		}
	}
	return again
}

func assertSameState(t *rapid.T, description string, want checkpoint, m *Machine) {
	if got := m.State(); !reflect.DeepEqual(got, want.state) {
		t.Fatalf("%s restores a different state:\n%s", description, cmp.Diff(want.state, got))
	}
	if got := m.Decide(want.at); !reflect.DeepEqual(got, want.decide) {
		t.Fatalf("%s decides\n%v, want\n%v", description, got, want.decide)
	}
}
