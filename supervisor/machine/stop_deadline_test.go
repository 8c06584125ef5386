package machine

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
)

// drawStopChains draws a task whose processes are stopped one after another or in parallel, with
// exactly as much time as task.Validate requires.
func drawStopChains(t *rapid.T) task.Task {
	seconds := func(name string, lower, upper int) task.Duration {
		return task.Duration(draw(t, name, lower, upper) * 1e9)
	}
	def := task.Task{Name: "t", MaxFailures: 1}
	for i := range draw(t, "processes", 1, 5) {
		p := task.DefaultProcess()
		p.Name, p.Cmdline, p.Daemon, p.StopTimeout = fmt.Sprintf("p%d", i), "x", true, seconds("stop_timeout", 0, 9)
		if draw(t, "pre_stop", 0, 2) == 0 {
			p.PreStop = &task.PreStop{Cmdline: "bye", Timeout: seconds("timeout", 1, 9)}
		}
		for j := range i {
			if draw(t, "edge", 0, 2) == 0 {
				p.After = append(p.After, task.Edge{Process: fmt.Sprintf("p%d", j), When: drawOne(t, "when", []task.When{task.WhenStarted, task.WhenReady})})
			}
		}
		def.Processes = append(def.Processes, p)
	}
	if draw(t, "announce", 0, 2) == 0 {
		def.Announce = &task.Announce{}
	}
	if draw(t, "lifecycle", 0, 2) > 0 {
		def.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{Port: "80",
			GracefulEndpoint: drawOne(t, "graceful", []string{"/quit", ""}), GracefulShutdownWait: seconds("graceful wait", 0, 9),
			ShutdownEndpoint: "/abort", ShutdownWait: seconds("shutdown wait", 0, 9)}}
	}
	tooShort := func(p task.Problem) bool { return p.Path[0] == "finalization_wait" }
	for slices.ContainsFunc(append(def.Validate(), def.Warnings()...), tooShort) {
		def.FinalizationWait += 1e9
	}
	return def
}

// If task.Validate accepts a task, every step before the kills has its full time, even if
// each process uses all of its time and each kill waits for evidence as long as possible.
func TestStopBudgetShares(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		def := drawStopChains(t)
		now, m := int64(1e9), New(def)
		write := func(r Record) {
			if err := m.Apply(Instant{Boot: now}, r); err != nil {
				t.Fatal(err)
			}
		}
		write(Created{Format: 1})
		for _, p := range def.Processes {
			id := task.RunID{Process: p.Name}
			write(Forking{id})
			write(Started{RunID: id, Pid: 1})
		}
		write(Denied{"x"})
		dying := make(map[task.RunID]int64)
		for m.TaskState == Active || m.TaskState == StateCleaning && !m.Clearing {
			decisions := m.Decide(Instant{Boot: now})
			for _, d := range decisions {
				write(d.Record)
				if got, want := stepTimes(d.Record, def, now); got != want {
					t.Fatalf("%#v gets %s of %s; the task has %s", d.Record, got, want, def.FinalizationWait)
				}
				if kill, ok := d.Action.(Kill); ok {
					dying[kill.RunID] = max(now, min(now+3e9, m.LatestExit(kill.RunID)))
				}
			}
			if len(decisions) > 0 {
				continue
			}
			now, _ = m.Deadline()
			for _, at := range dying {
				now = min(now, at)
			}
			for _, id := range m.Live() {
				if at, killed := dying[id]; killed && at <= now {
					write(m.ExitRecord(Instant{Boot: now}, Exit{RunID: id, Signal: 9, Signals: []int{15, 9}}))
					delete(dying, id)
				}
			}
		}
		for i, p := range def.Processes { // without any time it is killed at once
			if run := m.procs[i].live(); run != nil && p.StopTimeout > 0 && (run.Stop == nil || run.Stop.Deadline > now) {
				t.Fatalf("%s was cut short: %+v", p.Name, run.Stop)
			}
		}
	})
}

// stepTimes returns how much time a record gives to a step, and how much the step should have.
func stepTimes(r Record, def task.Task, now int64) (got, want task.Duration) {
	process := func(id task.RunID) task.Process {
		return def.Processes[slices.IndexFunc(def.Processes, func(p task.Process) bool { return p.Name == id.Process })]
	}
	switch r := r.(type) {
	case Calling:
		if r.Step == WithdrawAnnouncement {
			return task.Duration(r.ResponseDeadline - now), task.MinCallTimeout
		}
		want = def.Lifecycle.HTTP.ShutdownWait
		if r.Step == GracefulShutdown {
			want = def.Lifecycle.HTTP.GracefulShutdownWait
		}
		return task.Duration(r.Deadline - now), want
	case PreStopping:
		return task.Duration(r.Deadline - now), process(r.RunID).PreStop.Timeout
	case Stopping:
		return task.Duration(r.Deadline - now), process(r.RunID).StopTimeout
	}
	return 0, 0
}
