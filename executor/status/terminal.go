package status

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/logscan"
)

// setTerminalStatus fills in the status of a task that has ended.
func setTerminalStatus(s *mesos.TaskStatus, m *machine.Machine, req *taskinfo.Request) {
	state, reason := endStateAndReason(m, req.Plain)
	s.State = state.Enum()
	if reason != 0 {
		s.Reason = reason.Enum()
	}
	if m.Rule() == machine.RuleHealth {
		s.Healthy = new(bool)
	}
	s.Limitation = limitation(reason, m)
	message := terminalMessage(m, req)
	if stops := forcedStops(m); len(stops) > 0 && !req.Plain {
		message = health.WithForcedStops(message, stops)
		addLabel(s, health.ForcedStopsLabel, health.EncodeForcedStops(stops))
	}
	s.Message = formatMessage(message, req)
	if _, run := m.FirstFailedProcess(); !req.Plain && run != nil && run.Tail != "" {
		addLabel(s, StderrLabel, strings.ToValidUTF8(logscan.Redact(run.Tail), "?"))
	}
}

// killedWithAgent reports whether the task was killed because its agent shut down or stayed away.
func killedWithAgent(m *machine.Machine) bool {
	return m.TaskState == machine.Killed && m.Kill != nil && (m.Kill.By == ByRecovery || m.Kill.By == ByAgentShutdown)
}

// endStateAndReason maps a task that has ended to its Mesos state and reason.
func endStateAndReason(m *machine.Machine, plain bool) (mesos.TaskState, mesos.TaskStatus_Reason) {
	by := ""
	if m.Kill != nil {
		by = m.Kill.By
	}
	switch state := m.TaskState; {
	case state == machine.Success:
		return mesos.TASK_FINISHED, 0
	case plain && state == machine.Failed && m.Rule() == machine.RuleHealth:
		return mesos.TASK_KILLED, 0
	case state == machine.Failed:
		return mesos.TASK_FAILED, failureReasons[m.Rule()]
	case state == machine.Lost, by == ByRecovery:
		return mesos.TASK_LOST, 0
	case by == ByCompletion:
		return mesos.TASK_FAILED, mesos.REASON_MAX_COMPLETION_TIME_REACHED
	case !m.HasStarted():
		return mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH
	}
	return mesos.TASK_KILLED, 0
}

// failureReasons maps the rule that failed a task to its Mesos reason, if there is one.
var failureReasons = map[machine.Rule]mesos.TaskStatus_Reason{
	machine.RuleDenied: mesos.REASON_CONTAINER_LAUNCH_FAILED,
	machine.RuleHealth: mesos.REASON_TASK_HEALTH_CHECK_STATUS_UPDATED,
	machine.RuleDisk:   mesos.REASON_CONTAINER_LIMITATION_DISK,
	machine.RuleOOM:    mesos.REASON_CONTAINER_LIMITATION_MEMORY,
}

// limitation returns the resource limit that the task exceeded, in megabytes.
func limitation(reason mesos.TaskStatus_Reason, m *machine.Machine) *mesos.TaskResourceLimitation {
	name, size := "", task.Size(0)
	switch limits := m.Limits(""); reason {
	case mesos.REASON_CONTAINER_LIMITATION_DISK:
		name, size = "disk", limits.Disk
	case mesos.REASON_CONTAINER_LIMITATION_MEMORY:
		name, size = "mem", limits.RAM
	}
	if size == 0 {
		return nil
	}
	return &mesos.TaskResourceLimitation{Resources: []mesos.Resource{{
		Name: name, Type: mesos.SCALAR.Enum(), Scalar: &mesos.Value_Scalar{Value: float64(size) / (1 << 20)},
	}}}
}

// terminalMessage describes the rule that ended the task. If a process is the cause, it
// includes the run, how that run ended, and its last line of output.
func terminalMessage(m *machine.Machine, req *taskinfo.Request) string {
	msg := m.Reason
	if m.Kill != nil && m.Kill.By == ByCompletion {
		msg = fmt.Sprintf("the task exceeded max_completion_time (%s) and was killed", req.MaxRuntime)
	}
	_, run := m.FirstFailedProcess()
	if req.Plain {
		msg = plainCheckNames.Replace(msg)
		if p, _ := m.Process(taskinfo.Process); p.Last() != nil {
			run = p.Last()
			if m.Result == machine.Success || m.Result == machine.Failed && m.Rule() != machine.RuleHealth && m.Rule() != machine.RuleDisk {
				msg = "command " + run.DescribeExit()
			} else {
				msg += "; the command " + run.DescribeExit()
			}
		}
	}
	if run != nil {
		for _, phrase := range run.QuoteOutput() {
			msg += "; " + phrase
		}
	}
	return msg
}

// forcedStops describes the processes of a killed task that have run out of time since its stop was requested.
func forcedStops(m *machine.Machine) (stops []string) {
	if m.TaskState != machine.Killed || m.Kill == nil {
		return nil
	}
	for _, p := range m.State().Processes {
		if stop, ok := p.Last().ForcedStop(p.Name); ok && stop.Deadline > m.Kill.At.Boot {
			stops = append(stops, stop.Describe())
		}
	}
	return stops
}

// plainCheckNames replaces the names of a plain command's checks by those in its TaskInfo.
var plainCheckNames = strings.NewReplacer(
	"check "+machine.CheckID{Process: taskinfo.Process, Check: taskinfo.StartupCheck}.String(), "the health_check",
	"check "+machine.CheckID{Process: taskinfo.Process, Check: taskinfo.HealthCheck}.String(), "the health_check",
)

// formatMessage formats the message of a status: one line of at most 1 KiB, without URL
// credentials. It is capitalized, unless it starts with the name of a process of a Dewar task.
func formatMessage(msg string, req *taskinfo.Request) *string {
	msg = machine.SanitizeLine(text.RedactURLs(msg))
	startsWithName := func(p task.Process) bool { return strings.HasPrefix(msg, p.Name+" ") }
	if !req.Plain && slices.ContainsFunc(req.Launch.Task.Processes, startsWithName) {
		return &msg
	}
	first, size := utf8.DecodeRuneInString(msg)
	msg = string(unicode.ToUpper(first)) + msg[size:]
	return &msg
}
