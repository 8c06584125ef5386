package status

import (
	"strconv"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Values of machine.KillAsked.By for kills by an executor.
const (
	ByAgentKill     = "the agent: KILL"
	ByAgentShutdown = "the agent: SHUTDOWN"
	ByRecovery      = "the executor: the agent has not come back"
	ByCompletion    = "the executor: max_completion_time"
)

// ReadyLabel is the label that says whether the readiness checks of a Dewar task pass, "true" or
// "false". A task without such checks does not have it.
const ReadyLabel = "dewar.ready"

// StderrLabel is the label with the last lines of stderr of the process that has failed a Dewar
// task.
const StderrLabel = "dewar.stderr"

// Status returns the status of a task, without what the session adds: uuid, timestamp, source and
// ids. If two are equal, the second need not be sent.
func Status(m *machine.Machine, o *taskinfo.Request) mesos.TaskStatus {
	s := mesos.TaskStatus{CheckStatus: checkStatus(m, o.Check)}
	switch m.Phase() {
	case machine.Success, machine.Failed, machine.Killed, machine.Lost:
		end(&s, m, o)
	default:
		active(&s, m, o)
	}
	return s
}

// active fills in the status of a task that has not ended. An unhealthy Dewar task is STARTING,
// because it may never have been healthy. If RUNNING was reported before, the session changes that
// to RUNNING.
func active(s *mesos.TaskStatus, m *machine.Machine, o *taskinfo.Request) {
	h := healthOf(m, o.Plain)
	if m.Sick != nil {
		h.checked, h.failing, h.why = true, true, m.Sick.Reason
	}
	s.State = mesos.TASK_STARTING.Enum()
	if m.Begun() && (o.Plain || !h.starting && !h.failing) {
		s.State = mesos.TASK_RUNNING.Enum()
	}
	if o.Plain {
		h.why = plainly.Replace(h.why)
		if m.Sick != nil {
			s.State = mesos.TASK_KILLING.Enum() // the session changes this for frameworks that do not know KILLING
		}
	}
	switch {
	case h.failing:
		s.Healthy, s.Message = new(bool), line(h.why)
	case h.checked && !h.starting:
		healthy := true
		s.Healthy = &healthy
	}
	if h.gated && m.Begun() && !h.starting {
		s.Labels = label(ReadyLabel, strconv.FormatBool(!h.unready))
	}
	switch {
	case s.Healthy != nil:
		s.Reason = mesos.REASON_TASK_HEALTH_CHECK_STATUS_UPDATED.Enum()
	case answered(s.CheckStatus):
		s.Reason = mesos.REASON_TASK_CHECK_STATUS_UPDATED.Enum()
	}
}

func label(key, value string) *mesos.Labels {
	return &mesos.Labels{Labels: []mesos.Label{{Key: key, Value: &value}}}
}

// health summarises all checks.
type health struct {
	checked  bool   // there are checks that can fail the task
	starting bool   // one of them has not passed yet
	failing  bool   // one of them fails, and …
	why      string // … which, and why
	gated    bool   // there are readiness checks
	unready  bool   // one of them does not pass
}

// healthOf evaluates the checks of a Dewar task by their verdicts. For a plain command each failure
// counts at once, as with Mesos' own executors.
func healthOf(m *machine.Machine, plain bool) health {
	var h health
	passed := false // the health_check of a plain command has passed
	for c := range m.CheckStates() {
		verdict, failures := judge.Starting, 0
		if c.State != nil {
			verdict, failures = c.State.Judged.Verdict, c.State.Judged.Failures
		}
		switch {
		case plain && c.Process == "": // the check, which is only reported
		case c.Role == task.Readiness:
			h.gated = true
			h.unready = h.unready || verdict != judge.Healthy
		case c.Over:
		default:
			h.checked = true
			passed = passed || verdict == judge.Healthy
			h.starting = h.starting || verdict == judge.Starting
			if !h.failing && (verdict == judge.Unhealthy || plain && failures > 0) {
				h.failing, h.why = true, failing(&c)
			}
		}
	}
	if plain {
		h.starting = h.checked && !passed
	}
	return h
}

// failing returns a text such as "check web/liveness fails: connection refused".
func failing(c *machine.CheckOf) string {
	said := "check " + machine.CheckID{Process: c.Process, Check: c.Name}.String() + " fails"
	for i := len(c.State.Answers) - 1; i >= 0; i-- {
		if a := &c.State.Answers[i]; a.Outcome == judge.Fail {
			return said + ": " + a.Reason
		}
	}
	return said
}
