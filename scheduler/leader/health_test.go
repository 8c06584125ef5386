package leader

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task/health"
)

// healthReport returns the status update of a transcript's health command. The task is RUNNING
// unless the options say starting or host-fault, which makes it FAILED.
func (h *harness) healthReport(name string, words []string) *fsm.Reported {
	has := func(word string) bool { return slices.Contains(words, word) }
	s := health.Summary{Ready: has("ready"), Listed: has("ready") || has("listed"), Stopping: has("stopping"), HostFault: has("host-fault")}
	s.Failures = parseInt(option(words, "failures", "0"))
	s.Restart = restartRequestOf(words).Handle()
	if s.Failures > 0 {
		s.LastFailure = health.Failure{Process: "p", Exit: "exited with status 1", Output: "no such table"}.Handle()
	}
	if !s.Ready {
		s.Reason = "process p is not running"
	}
	if fsm.IsRestarting(s.Restart.Value()) && !s.Listed && !s.Stopping {
		s.Reason = "check db is failing"
	}
	if has("crash-loop") {
		s.CrashLoop = "p"
	}
	r := &fsm.Reported{Task: h.taskID(name), Status: fsm.TaskRunning, Agent: "a1", Health: &s}
	switch {
	case has("host-fault"):
		r.Status = fsm.TaskFailed
	case has("starting"):
		r.Status = fsm.TaskStarting
	}
	if checks := option(words, "checks", ""); checks != "" {
		r.Ready = new(checks != "fail")
	}
	return r
}

// showHealth prints what the views report for each instance of a job.
func (h *harness) showHealth(key fsm.Key) {
	for i := range h.s.Jobs[key].Size {
		slot := fsm.Slot{Job: key, Instance: i}
		t := h.s.Tasks[h.s.Instances[slot].Task]
		fmt.Fprintf(&h.out, "#%d %s%s%s%s\n", t.Number, t.Status,
			cond(t.Ready(), ", ready", ""), cond(t.Listed(), ", listed", ""), cond(h.s.CrashLooping(slot, h.now), ", crash loop", ""))
		if serving := h.s.ServingTask(slot); serving != t {
			fmt.Fprintf(&h.out, "#%d serves for it\n", serving.Number)
		}
	}
}

// newRunningHarness returns a stage with a service whose task #1 has been assigned.
func newRunningHarness() (*harness, string) {
	h := newHarness()
	h.command("create www/prod/web 1 service")
	h.command("assign #1 a1")
	return h, h.taskID("#1")
}

func TestOnlyNewSummariesAreLogged(t *testing.T) {
	h, id := newRunningHarness()
	h.command("health #1 ready")
	for name, test := range map[string]struct {
		update fsm.Reported
		want   bool
	}{
		"repeated":       {*h.healthReport("#1", []string{"ready"}), false},
		"reconciliation": {fsm.Reported{Task: id, Status: fsm.TaskRunning}, false},
		"new count":      {*h.healthReport("#1", []string{"ready", "failures=1"}), true},
		"older executor": {fsm.Reported{Task: id, Status: fsm.TaskRunning, NoHealth: true}, true},
		"killing":        {fsm.Reported{Task: id, Status: fsm.TaskStarting, Killing: true}, true},
	} {
		if got := h.s.Changes(ForLog(&h.s, test.update)); got != test.want {
			t.Errorf("%s: Changes() = %v, want %v", name, got, test.want)
		}
	}
}

func TestDowngradedExecutorDropsSummary(t *testing.T) {
	h, id := newRunningHarness()
	h.command("health #1 failures=3 crash-loop")
	h.apply(fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning, NoHealth: true}})
	if task := h.s.Tasks[id]; task.Health != nil || !task.Ready() {
		t.Errorf("Health = %+v, Ready() = %v, want nil and true", task.Health, task.Ready())
	}
}

func TestRunningStepHasNoReason(t *testing.T) {
	const reason = "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED"
	for format, want := range map[int]string{2: reason, fsm.Format: ""} {
		h, id := newRunningHarness()
		h.s.Format = format
		h.apply(fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning, Reason: reason}})
		if steps := h.s.Tasks[id].Events; steps[len(steps)-1].Reason != want {
			t.Errorf("format %d: last step is %+v, want reason %q", format, steps[len(steps)-1], want)
		}
	}
}

func TestCrashLoopKeepsHistory(t *testing.T) {
	h, id := newRunningHarness()
	h.command("health #1 ready")
	h.command("health #1 failures=1")
	want := h.s.Tasks[id].Events
	for i := range 2 * fsm.MaxSteps {
		h.now = h.now.Add(time.Second)
		h.command(fmt.Sprint("health #1 crash-loop failures=", i+2))
	}
	if got := h.s.Tasks[id].Events; !slices.Equal(got, want) {
		t.Errorf("restarts changed the history to %+v, want %+v", got, want)
	}
	for range 2 * fsm.MaxSteps {
		h.apply(fsm.Event{Reported: h.healthReport("#1", []string{"ready"})})
		h.apply(fsm.Event{Reported: h.healthReport("#1", nil)})
	}
	if got := h.s.Tasks[id].Events; len(got) > fsm.MaxSteps || !slices.Equal(got[:len(want)], want) {
		t.Errorf("after flapping the history is %+v, want at most %d steps that start with %+v", got, fsm.MaxSteps, want)
	}
}
