package status

import (
	"cmp"
	"encoding/json"
	"strconv"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Values of machine.KillRequested.By for kills by an executor. Journals store them and
// this package compares them, so they must not change.
const (
	ByAgentKill     = "a request through Mesos"
	ByAgentShutdown = "the agent: SHUTDOWN"
	ByRecovery      = "the executor: the agent has not come back"
	ByCompletion    = "the executor: max_completion_time"
)

// ReadyLabel is the label that reports whether the readiness checks of a Dewar task pass,
// "true" or "false". A task without such checks does not have it.
const ReadyLabel = "dewar.ready"

// StderrLabel is the label of a terminal update that has the last five lines of stderr of the process
// that has failed a Dewar task, or the lines with its error.
const StderrLabel = "dewar.stderr"

// Status returns the status of a task, without what the session adds: uuid, timestamp, source and
// ids. summary is the task's current health. If two are equal, the second need not be sent.
func Status(m *machine.Machine, summary health.Summary, req *taskinfo.Request) mesos.TaskStatus {
	s := mesos.TaskStatus{CheckStatus: checkStatus(m, req.Check)}
	switch m.TaskState {
	case machine.Success, machine.Failed, machine.Killed, machine.Lost:
		setTerminalStatus(&s, m, req)
		summary.HostFault = summary.HostFault || killedWithAgent(m)
	default:
		summary.FailingCheck = setActiveStatus(&s, m, req).String()
		refineReason(m, &summary)
	}
	if m.Kill != nil && m.Kill.Shutdown {
		addLabel(&s, health.ShutdownLabel, "true")
	}
	if !req.Plain {
		failure := summary.LastFailure.Value()
		for _, field := range []*string{&summary.Reason, &summary.CrashLoop, &failure.Exit, &failure.Output, &failure.StopReason} {
			*field = text.RedactURLs(*field)
		}
		summary.LastFailure = failure.Handle()
		addLabel(&s, health.Label, summary.Encode())
	}
	if len(req.Storage) > 0 {
		addLabel(&s, health.VolumesLabel, encodeIdentities(req.Storage))
	}
	return s
}

// encodeIdentities returns the value of health.VolumesLabel.
func encodeIdentities(volumes []taskinfo.StorageVolume) string {
	identities := map[string]string{}
	for _, v := range volumes {
		identities[v.ID] = v.Identity
	}
	data, _ := json.Marshal(identities) // strings always encode
	return string(data)
}

// setActiveStatus fills in the status of a task that has not ended. An unhealthy Dewar task is STARTING,
// because it may never have been healthy. If RUNNING was reported before, the session changes that
// to RUNNING. It returns the check that the message is about, or the zero value.
func setActiveStatus(s *mesos.TaskStatus, m *machine.Machine, req *taskinfo.Request) machine.CheckID {
	v := summarizeVerdicts(m, req.Plain)
	if m.Unhealthy != nil {
		v.hasChecks, v.failing, v.reason = true, true, m.Unhealthy.Reason
		v.check = m.Unhealthy.CheckID
	}
	s.State = mesos.TASK_STARTING.Enum()
	if m.HasStarted() && (req.Plain || !v.starting && !v.failing) {
		s.State = mesos.TASK_RUNNING.Enum()
	}
	if !req.Plain && m.HasStarted() && m.Kill != nil { // also by dewar kill, of which the session knows nothing
		s.State = mesos.TASK_KILLING.Enum()
	}
	if req.Plain {
		v.reason = plainCheckNames.Replace(v.reason)
		if m.Unhealthy != nil {
			s.State = mesos.TASK_KILLING.Enum() // the session changes this for frameworks that do not know KILLING
		}
	}
	if warning := cmp.Or(m.StorageWait, m.Detached.Reason); warning != "" {
		s.Message = formatMessage(warning, req)
	}
	switch {
	case v.failing:
		s.Healthy, s.Message = new(bool), formatMessage(v.reason, req)
	case v.hasChecks && !v.starting:
		healthy := true
		s.Healthy = &healthy
	}
	if v.hasReadiness && m.HasStarted() && !v.starting {
		addLabel(s, ReadyLabel, strconv.FormatBool(!v.unready))
	}
	switch {
	case s.Healthy != nil:
		s.Reason = mesos.REASON_TASK_HEALTH_CHECK_STATUS_UPDATED.Enum()
	case hasResult(s.CheckStatus):
		s.Reason = mesos.REASON_TASK_CHECK_STATUS_UPDATED.Enum()
	}
	return v.check
}

// AddNotApplied adds health.NotAppliedLabel to a status, unless description is empty.
func AddNotApplied(s *mesos.TaskStatus, description string) {
	if description != "" {
		addLabel(s, health.NotAppliedLabel, machine.SanitizeLine(description))
	}
}

func addLabel(s *mesos.TaskStatus, key, value string) {
	s.Labels = &mesos.Labels{Labels: append(s.Labels.GetLabels(), mesos.Label{Key: key, Value: &value})}
}

// verdicts summarizes the checks alone, for the state, the healthy field and ReadyLabel.
type verdicts struct {
	hasChecks    bool            // there are checks that can fail the task
	starting     bool            // one of them has not passed yet
	failing      bool            // one of them is failing
	check        machine.CheckID // which one is failing
	reason       string          // a sentence about that
	hasReadiness bool            // there are readiness checks
	unready      bool            // one of them does not pass
}

// summarizeVerdicts evaluates the checks of a Dewar task by their verdicts. For a plain command each failure
// counts at once, as with Mesos' own executors.
func summarizeVerdicts(m *machine.Machine, plain bool) verdicts {
	var v verdicts
	passed := false // the health_check of a plain command has passed
	for c := range m.CheckStates() {
		verdict, failures := judge.Starting, 0
		if c.State != nil {
			verdict, failures = c.State.Judged.Verdict, c.State.Judged.Failures
		}
		switch {
		case plain && c.Process == "": // the check, which is only reported
		case c.Role == task.Readiness:
			v.hasReadiness = true
			v.unready = v.unready || verdict != judge.Healthy
		case c.Retired:
		default:
			v.hasChecks = true
			passed = passed || verdict == judge.Healthy
			v.starting = v.starting || verdict == judge.Starting
			if !v.failing && (verdict == judge.Unhealthy || plain && failures > 0) {
				v.failing, v.reason = true, describeFailure(&c)
				v.check = machine.CheckID{Process: c.Process, Check: c.Name}
			}
		}
	}
	if plain {
		v.starting = v.hasChecks && !passed
	}
	return v
}

// describeFailure returns a text such as "check web/liveness is failing: connection refused".
func describeFailure(c *machine.CheckView) string {
	problem := health.Problem{Kind: health.CheckUnhealthy, Process: c.Process, Check: c.Name}
	for i := len(c.State.Results) - 1; i >= 0; i-- {
		if a := &c.State.Results[i]; a.Outcome == judge.Fail {
			return problem.Describe(a.Reason)
		}
	}
	return problem.Describe("")
}
