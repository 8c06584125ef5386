package leader

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// restartOptionsOf sets the options of a transcript's job: budget=1, budget=50%, reschedule_after=5m, volume, storage.
func restartOptionsOf(j *task.Job, words []string) {
	if text := option(words, "budget", ""); text != "" {
		limit, err := task.ParseInstanceLimit(text)
		must(err)
		j.RestartBudget = &task.RestartBudget{MaxUnavailable: limit, Timeout: task.DefaultRestartTimeout}
	}
	after, err := task.ParseDuration(option(words, "reschedule_after", "0"))
	must(err)
	j.RescheduleAfter = after
	if slices.Contains(words, "volume") {
		j.Task.Isolation = &task.Isolation{Volumes: []task.Volume{{Source: "/data", Target: "/data"}}}
	}
	if slices.Contains(words, "storage") {
		j.Task.Storage = []task.Storage{{Name: "data", Size: 1 << 20}}
	}
}

// restartRequestOf returns the request of a transcript's health command: waiting=ID, granted=ID or
// timed_out=ID, and since=N if it renews request N.
func restartRequestOf(words []string) health.RestartRequest {
	for _, state := range []health.RestartState{health.RestartWaiting, health.RestartGranted, health.RestartTimedOut} {
		if id := option(words, string(state), ""); id != "" {
			since := int64(parseInt(option(words, "since", id)))
			return health.RestartRequest{ID: uint64(parseInt(id)), State: state, Check: "db", Since: since, Unlisted: slices.Contains(words, "unlisted")}
		}
	}
	return health.RestartRequest{}
}

func (h *harness) printRestartChanges(changes []fsm.Change) {
	for _, c := range changes {
		if c.About == fsm.AboutRestart {
			fmt.Fprintf(&h.out, "%s: %s\n", c.Status, decoded(c.Message))
		}
	}
}

func (h *harness) printReplies(replies []Reply) {
	for _, r := range replies {
		answer := "keep waiting (" + r.Note + ")"
		if r.GrantUntilAge > 0 {
			answer = fmt.Sprint("granted until age ", r.GrantUntilAge)
		}
		fmt.Fprintf(&h.out, "reply to request %d of #%d: %s%s\n", r.Request, r.Task.Number, answer, cond(r.Unlisted, ", unlisted", ""))
	}
}

// startAll assigns the pending tasks to the agents a1, a2 and so on, and reports them ready.
func (h *harness) startAll() {
	output := h.out.String()
	for _, t := range h.s.TasksByAge() {
		if agent := fmt.Sprint("a", t.Instance+1); t.Status == fsm.TaskPending {
			assigned := &fsm.Assigned{Task: t.ID, Agent: agent, Host: "host-" + agent}
			h.attachVolumes(assigned)
			if h.apply(fsm.Event{Assigned: assigned}).Rejection != nil {
				continue
			}
			h.apply(fsm.Event{Reported: h.healthReport(t.ID, []string{"ready"})})
		}
	}
	h.out.Reset()
	h.out.WriteString(output)
}

// startWithMove reschedules an instance. Generated events rarely get that far.
func (h *history) startWithMove() error {
	key := h.jobs[0]
	job := jobOf(string(key), []string{"1", "service"})
	restartOptionsOf(&job, []string{"reschedule_after=1s"})
	if err := h.apply(fsm.Event{At: h.now, Created: &fsm.Created{Job: job}}); err != nil {
		return err
	}
	id, start := h.state.Instances[fsm.Slot{Job: key, Instance: 0}].Task, h.now
	h.now = h.now.Add(time.Second)
	return errors.Join(
		h.apply(fsm.Event{At: start, Assigned: &fsm.Assigned{Task: id, Agent: "a1", Host: "a1"}}),
		h.apply(fsm.Event{At: start, Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning, Health: &health.Summary{CrashLoop: "p"}}}),
		h.apply(fsm.Event{At: h.now, Rescheduled: &fsm.Rescheduled{Task: id}}),
	)
}

// addRestartOptions makes a generated event use restart_budget and reschedule_after, or replaces it with
// one of their events.
func (h *history) addRestartOptions(e *fsm.Event) {
	g := h.generator
	if h.state.Format < 3 {
		return
	}
	words := []string{oneOf(g, "", "budget=1", "budget=50%"), oneOf(g, "", "reschedule_after=1s", "reschedule_after=1s", "reschedule_after=5m")}
	looping := g.task(func(t *fsm.Task) bool { return t.Status.Active() && !t.RestartState().CrashLoop.Since.IsZero() })
	granted := g.task(func(t *fsm.Task) bool { return t.RestartState().Wait.Granted })
	running := g.task(func(t *fsm.Task) bool { return t.Status == fsm.TaskRunning })
	switch n := g.intN(12); {
	case e.Created != nil:
		restartOptionsOf(&e.Created.Job, words)
	case e.Updated != nil:
		restartOptionsOf(&e.Updated.Job, words)
	case n == 0:
		*e = fsm.Event{At: e.At, RestartsReviewed: &fsm.RestartsReviewed{Job: oneOf(g, g.jobs...)}}
		if granted != nil {
			e.RestartsReviewed.Expired = []string{oneOf(g, granted.ID, "unknown")}
		}
	case n == 1 && looping != nil:
		*e = fsm.Event{At: e.At, Rescheduled: &fsm.Rescheduled{Task: looping.ID}}
	case n < 4 && running != nil:
		request := restartRequestOf(strings.Fields(oneOf(g, "", "waiting=1", "waiting=2 since=1", "granted=1", "timed_out=2")))
		summary := health.Summary{Listed: true, CrashLoop: oneOf(g, "", "p"), Restart: request.Handle()}
		*e = fsm.Event{At: e.At, Reported: &fsm.Reported{Task: running.ID, Status: fsm.TaskRunning, Health: &summary}}
	}
}

// A job without the fields gets no messages, events or state of its own, even in a crash loop.
func TestSelfHealingCostsOtherJobsNothing(t *testing.T) {
	h := newHarness()
	for _, line := range []string{"create www/prod/web 3 service check", "lead", "start", "health #1 checks=fail", "health #2 failures=5 crash-loop", "failed #3", "decide", "after 1h", "decide"} {
		h.command(line)
	}
	d := h.l.Decide(h.now)
	if len(d.Replies)+len(d.Events) > 0 || h.l.restartTrackers != nil || h.l.moveChecks != nil {
		t.Errorf("the leader decides %+v, and tracks %v and %v", d, h.l.restartTrackers, h.l.moveChecks)
	}
	if text := stateText(&h.s); strings.Contains(text, `"healing"`) || strings.Contains(text, `"move"`) || strings.Contains(text, `"restart"`) {
		t.Errorf("the state has self-healing fields:\n%s", text)
	}
	allocs := testing.AllocsPerRun(10, func() {
		h.l.answerRestarts(h.now, &d)
		h.l.rescheduleCrashLoops(h.now, &d)
	})
	if allocs > 0 {
		t.Errorf("each decision allocates %v times for self-healing", allocs)
	}
}

// In each round, one more instance of a job begins to wait while half of them are waiting.
func BenchmarkRestartQueue(b *testing.B) {
	for _, size := range []int{100, 10000} {
		b.Run(fmt.Sprint("instances=", size), func(b *testing.B) {
			c := &largeCluster{s: &fsm.State{Format: fsm.Format}, now: testStart}
			c.run(b, c.apply(b, fsm.Event{Created: &fsm.Created{Job: jobOf("www/prod/web", []string{fmt.Sprint(size), "service", "budget=1"})}}))
			tasks := c.s.TasksByAge()[:size/2]
			wait := func(t *fsm.Task, id int) {
				summary := health.Summary{Listed: true, Restart: restartRequestOf([]string{fmt.Sprint("waiting=", id)}).Handle()}
				c.apply(b, fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Health: &summary}})
			}
			for _, t := range tasks {
				wait(t, 1)
			}
			c.l = New(c.s, place.Config{Seed: 1})
			c.l.Subscribed(c.now)
			for id := 2; b.Loop(); id++ {
				wait(tasks[len(tasks)-1], id)
				c.now = c.now.Add(time.Millisecond)
				for range 2 { // the review, then the replies
					for _, e := range c.l.Decide(c.now).Events {
						c.apply(b, e)
					}
				}
			}
		})
	}
}

// addPacing replaces some events of a history in format 4 with steps that no leader might choose.
func (h *history) addPacing(e *fsm.Event) {
	g := h.generator
	e.RestartCanceled = nil
	if h.state.Format < fsm.PacedFormat || !g.oneIn(6) {
		return
	}
	job := h.state.Jobs[oneOf(g, g.jobs...)]
	instances := func() []int { return oneOf(g, nil, nil, []int{g.intN(3)}, []int{g.intN(3), g.intN(3)}) }
	failure := oneOf(g, "", "", "", wording.CodeNoAssignment.With())
	switch t := g.task(func(t *fsm.Task) bool { return t.Status.Active() }); {
	case job != nil && job.Update != nil:
		step := &fsm.UpdateAdvanced{Job: job.Key, Revision: job.Update.Revision, Status: job.Update.Status, Start: instances(), Skip: instances(), Failure: failure}
		if h.state.Format >= fsm.CapacitySkipFormat {
			step.NoCapacity = oneOf(g, nil, step.Skip, step.Skip, instances())
			step.End = g.oneIn(2)
			step.Watch = oneOf(g, nil, job.Update.NoCapacity, job.Update.NoCapacity, instances())
		}
		if h.state.Format >= fsm.HeldExitFormat && g.oneIn(2) {
			step = &fsm.UpdateAdvanced{Job: step.Job, Revision: step.Revision, Status: step.Status, Hold: true}
			step.Start = slices.Clone(job.Update.Waiting())
			step.Release = oneOf(g, nil, nil, nil, h.state.HeldInstances(job))
		}
		*e = fsm.Event{At: e.At, UpdateAdvanced: step}
	case job != nil && h.state.Format >= fsm.CapacitySkipFormat && g.oneIn(4):
		*e = fsm.Event{At: e.At, RestartCanceled: &fsm.RestartCanceled{Job: job.Key, Reason: "test"}}
	case job != nil && job.Rolling != nil:
		stop := []fsm.Replaced{{Instance: g.intN(3), Was: oneOf(g, fsm.WasReady, fsm.WasDegraded, fsm.WasUnlisted, fsm.WasFailing)}}
		*e = fsm.Event{At: e.At, RestartAdvanced: &fsm.RestartAdvanced{Job: job.Key, Began: job.Rolling.Began, Stop: stop, End: g.oneIn(4), Failure: failure}}
	case t != nil && g.oneIn(4):
		*e = fsm.Event{At: e.At, Evicted: &fsm.Evicted{Task: t.ID, Reason: wording.CodeNoAssignment.With()}}
	}
}
