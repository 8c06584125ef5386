package leader

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"pgregory.net/rapid"
)

// scenario is a service on agents with ample capacity. The test decides what its tasks do.
type scenario struct {
	*rapid.T
	s   fsm.State
	l   *Leader
	now time.Time
}

const attempt fsm.Key = "www/prod/web"

func newScenario(t *rapid.T, instances int, policy task.PartitionPolicy) *scenario {
	r := &scenario{T: t, s: fsm.State{Format: fsm.Format}, now: testStart}
	j := task.DefaultJob()
	j.Role, j.Environment, j.Name = attempt.Parts()
	j.Instances, j.Service, j.PartitionPolicy = instances, true, policy
	j.Task.Resources = &task.Resources{CPU: 1}
	r.command(fsm.Event{Created: &fsm.Created{Job: j}})
	r.l = New(&r.s, place.Config{Seed: 1})
	r.l.Subscribed(r.now)
	return r
}

func (sc *scenario) command(e fsm.Event) []*fsm.Task {
	sc.Helper()
	e.At = sc.now
	o := applyTo(&sc.s, sc.l, e)
	if err := checkInvariants(&sc.s); err != nil || o.Rejection != nil {
		sc.Fatal(err, o.Rejection)
	}
	return o.Tasks
}

func (sc *scenario) advance(d time.Duration) {
	sc.now = sc.now.Add(d)
	sc.command(fsm.Event{Woken: &fsm.Woken{}})
}

func (sc *scenario) report(t *fsm.Task, status fsm.Status, hostFault bool) {
	r := fsm.Reported{Task: t.ID, Status: status, Agent: t.Agent, HostFault: hostFault}
	sc.l.Confirm(sc.now, r)
	sc.command(fsm.Event{Reported: &r})
}

// newestTask returns the newest task of an instance.
func (sc *scenario) newestTask(instance int) *fsm.Task {
	var newest *fsm.Task
	for _, t := range sc.s.Tasks {
		if t.Instance == instance && (newest == nil || t.Number > newest.Number) {
			newest = t
		}
	}
	return newest
}

// launch makes offers from some agents, and returns the tasks that were launched there.
func (sc *scenario) launch(agents ...string) []*fsm.Task {
	for _, a := range agents {
		sc.l.Offer(sc.now, place.Offer{ID: a + sc.now.String(), Agent: place.Agent{ID: a, Host: a}, Resources: place.Resources{CPU: 100, RAM: 1 << 40}})
	}
	d := sc.l.Decide(sc.now)
	var outcomes []fsm.Outcome
	for _, e := range d.Events {
		outcomes = append(outcomes, applyTo(&sc.s, sc.l, e))
	}
	var tasks []*fsm.Task
	for _, l := range d.Launches {
		for _, t := range l.Granted(outcomes).Tasks {
			tasks = append(tasks, t.Task)
		}
	}
	for _, a := range agents {
		sc.l.Rescind(a + sc.now.String())
	}
	return tasks
}

// end is a way in which a task can end without a request.
type end struct {
	status  fsm.Status
	machine bool
	cut     bool // the agent is UNREACHABLE first
}

var (
	ownEnds   = []end{{status: fsm.TaskFinished}, {status: fsm.TaskFailed}, {status: fsm.TaskLost}}
	otherEnds = []end{{status: fsm.TaskKilled}, {status: fsm.TaskLost, machine: true}, {status: fsm.TaskFailed, machine: true}, {status: fsm.TaskLost, machine: true, cut: true}}
)

// neverStarted is the exit of a task whose executor could not start. It counts as such only if the
// task never ran.
var neverStarted = end{status: fsm.TaskFailed, machine: true}

func (sc *scenario) end(t *fsm.Task, e end) {
	if e.cut {
		sc.report(t, fsm.TaskPartitioned, false)
	}
	sc.report(t, e.status, e.machine)
}

// An instance waits after its second short run in a row, and longer after each further
// one. A run of five minutes resets the back-off. Ends that the task did not cause do not
// count, except when its executor could not be started.
func TestBackOff(t *testing.T) {
	pauses := []time.Duration{0, 0, 30 * time.Second, time.Minute, 2 * time.Minute, 4 * time.Minute, 5 * time.Minute}
	rapid.Check(t, func(t *rapid.T) {
		sc := newScenario(t, 1, task.PartitionPolicy{})
		for short, n := 0, rapid.IntRange(1, 20).Draw(t, "lives"); n > 0; n-- {
			last := sc.launch("a1")
			if len(last) != 1 {
				t.Fatalf("%d tasks were launched", len(last))
			}
			ran := rapid.SampledFrom([]time.Duration{0, time.Second, fsm.MinSuccessfulRun - 1, fsm.MinSuccessfulRun, time.Hour}).Draw(t, "ran")
			if ran > 0 {
				sc.report(last[0], fsm.TaskRunning, false)
				sc.advance(ran)
			}
			e := rapid.SampledFrom(slices.Concat(ownEnds, ownEnds, otherEnds)).Draw(t, "end")
			sc.end(last[0], e)
			if ran >= 5*time.Minute {
				short = 0
			}
			pause := time.Duration(0)
			if slices.Contains(ownEnds, e) && ran < 5*time.Minute || ran == 0 && e == neverStarted {
				short++
				pause = pauses[min(short, len(pauses)-1)]
			}
			next := sc.newestTask(0)
			if wait := next.Until.Sub(sc.now); pause == 0 && next.Status != fsm.TaskPending || pause > 0 && (wait > pause || wait < pause*3/4) {
				t.Fatalf("after %d short runs (last: %s, %v), the next task is %s with an unexpected delay of %s", short, ran, e, next.Status, wait)
			}
			if pause > 0 {
				sc.advance(next.Until.Sub(sc.now) - 1)
				if sc.newestTask(0).Status != fsm.TaskThrottled {
					t.Fatal("the replacement was not throttled")
				}
				sc.advance(1)
			}
		}
	})
}

// An agent that does not confirm a launch is avoided, even if the task comes from a snapshot of a
// release, which stores the reason only as text.
func TestSilentLaunch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sc := newScenario(t, 1, task.PartitionPolicy{})
		sc.launch("a1")
		sc.advance(fsm.LaunchTimeout)
		old := *sc.newestTask(0)
		old.KillReason = "nothing was heard of it for five minutes"
		sc.s.Tasks[old.ID] = &old
		sc.advance(fsm.KillTimeout)
		if agent := sc.s.Instances[old.Slot()].Avoid; agent != "a1" {
			t.Fatalf("the instance avoids %q, want the agent of the %s task", agent, sc.s.Tasks[old.ID].Status)
		}
	})
}

// Tasks that failed together are not started again together.
func TestBackoffHasJitter(t *testing.T) {
	needs.Time(t)
	rapid.Check(t, func(t *rapid.T) {
		sc := newScenario(t, 100, task.PartitionPolicy{})
		at := map[time.Duration]int{}
		for range 2 {
			for _, t := range sc.launch("a1") {
				sc.report(t, fsm.TaskFailed, false)
			}
		}
		for i := range 100 {
			at[sc.newestTask(i).Until.Sub(sc.now).Truncate(time.Second)]++
		}
		for second, n := range at {
			if n > 40 {
				t.Fatalf("%d of 100 tasks are retried after %s, want at most 40", n, second)
			}
		}
	})
}

// An unreachable task is replaced according to its job's policy. When it returns, the policy
// decides which of the two tasks is kept, and the other is killed.
func TestPartitionPolicy(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		policy := task.PartitionPolicy{
			Reschedule: rapid.Bool().Draw(t, "reschedule"),
			Delay:      task.Duration(rapid.SampledFrom([]time.Duration{0, time.Minute}).Draw(t, "delay")),
			Keep:       rapid.SampledFrom(task.Keeps).Draw(t, "keep"),
		}
		sc := newScenario(t, 1, policy)
		first := sc.launch("a1")[0]
		sc.report(first, fsm.TaskRunning, false)
		sc.report(first, fsm.TaskPartitioned, false)
		outage := rapid.SampledFrom([]time.Duration{0, time.Minute - 1, time.Minute, 40 * time.Minute}).Draw(t, "away")
		sc.advance(outage)

		second := sc.newestTask(0)
		if replaced := second.ID != first.ID; replaced != (policy.Reschedule && outage >= time.Duration(policy.Delay)) {
			t.Fatalf("after a partition of %s: replaced = %v, want the opposite", outage, replaced)
		}
		runs := false
		if second.ID != first.ID && rapid.Bool().Draw(t, "launched") {
			sc.launch("a2")
			if runs = rapid.Bool().Draw(t, "runs"); runs {
				sc.report(second, fsm.TaskRunning, false)
			}
		}
		sc.report(first, fsm.TaskRunning, false)
		kept, other := sc.s.Tasks[first.ID], sc.s.Tasks[second.ID]
		if runs && policy.Keep == task.KeepReplacement {
			kept, other = other, kept
		}
		if kept.Status != fsm.TaskRunning || other != kept && other.KillReason == "" {
			t.Fatalf("kept task %s is %s and other task %s is %s, want the first RUNNING and the second killed", kept.ID, kept.Status, other.ID, other.Status)
		}
		if other != kept {
			sc.report(other, fsm.TaskKilled, false)
		}
		if last := sc.newestTask(0); sc.s.Instances[first.Slot()].Task != kept.ID || last != sc.s.Tasks[second.ID] {
			t.Fatalf("%s was created while %s is active", last.ID, kept.ID)
		}
	})
}

// A task that was never launched counts neither against the agent nor against the
// instance. This happens when the scheduler was killed before the launch, or when the
// offers were no longer valid.
func TestNotLaunched(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sc := newScenario(t, 1, task.PartitionPolicy{})
		for range 5 {
			launched := sc.launch("a1")
			if len(launched) != 1 {
				t.Fatal("the task was not launched on the same agent")
			}
			reason := rapid.SampledFrom([]string{"REASON_RECONCILIATION", "REASON_INVALID_OFFERS"}).Draw(t, "reason")
			sc.command(fsm.Event{Reported: &fsm.Reported{Task: launched[0].ID, Status: fsm.TaskLost, Reason: reason, HostFault: true}})
			if inst := sc.s.Instances[launched[0].Slot()]; sc.newestTask(0).Status != fsm.TaskPending || inst.Avoid != "" || inst.ShortRuns > 0 {
				t.Fatalf("got %+v, want a pending task with no penalty", inst)
			}
			sc.advance(11 * time.Second)
		}
	})
}
