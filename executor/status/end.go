package status

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// end fills in the status of a task that is over.
func end(s *mesos.TaskStatus, m *machine.Machine, o *taskinfo.Request) {
	state, reason := endStateAndReason(m, o.Plain)
	s.State = state.Enum()
	if reason != 0 {
		s.Reason = reason.Enum()
	}
	if m.Rule() == machine.RuleHealth {
		s.Healthy = new(bool)
	}
	s.Limitation = limitation(reason, m)
	s.Message = line(message(m, o))
	if _, run := m.Culprit(); !o.Plain && run != nil && run.Tail != "" {
		s.Labels = label(StderrLabel, strings.ToValidUTF8(run.Tail, "?"))
	}
}

// endStateAndReason is the table for tasks that are over.
func endStateAndReason(m *machine.Machine, plain bool) (mesos.TaskState, mesos.TaskStatus_Reason) {
	by := ""
	if m.Kill != nil {
		by = m.Kill.By
	}
	switch phase := m.Phase(); {
	case phase == machine.Success:
		return mesos.TASK_FINISHED, 0
	case plain && phase == machine.Failed && m.Rule() == machine.RuleHealth:
		return mesos.TASK_KILLED, 0
	case phase == machine.Failed:
		return mesos.TASK_FAILED, reasons[m.Rule()]
	case phase == machine.Lost, by == ByRecovery:
		return mesos.TASK_LOST, 0
	case by == ByCompletion:
		return mesos.TASK_FAILED, mesos.REASON_MAX_COMPLETION_TIME_REACHED
	case !m.Begun():
		return mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH
	}
	return mesos.TASK_KILLED, 0
}

// reasons are the reasons of Mesos for a failed task; 0: there is none.
var reasons = map[machine.Rule]mesos.TaskStatus_Reason{
	machine.RuleDenied: mesos.REASON_CONTAINER_LAUNCH_FAILED,
	machine.RuleHealth: mesos.REASON_TASK_HEALTH_CHECK_STATUS_UPDATED,
	machine.RuleDisk:   mesos.REASON_CONTAINER_LIMITATION_DISK,
	machine.RuleOOM:    mesos.REASON_CONTAINER_LIMITATION_MEMORY,
}

// limitation returns the resource of which the task had too little, in megabytes.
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

// message says by which rule the task has ended. If a process is the cause, it also says which run,
// how that run ended, and its last line of stderr.
func message(m *machine.Machine, o *taskinfo.Request) string {
	said := m.Reason
	if m.Kill != nil && m.Kill.By == ByCompletion {
		said = fmt.Sprintf("it was not over within max_completion_time, %s, and was killed", o.Within)
	}
	_, run := m.Culprit()
	if o.Plain {
		said = plainly.Replace(said)
		if p, _ := m.Process(taskinfo.Process); p.Last() != nil {
			run = p.Last()
			if m.Result == machine.Success || m.Result == machine.Failed && m.Rule() != machine.RuleHealth && m.Rule() != machine.RuleDisk {
				said = "command " + run.How()
			} else {
				said += "; the command " + run.How()
			}
		}
	}
	if run != nil && run.LastWords() != "" {
		said += "; its last line of stderr: " + task.Quote(run.LastWords())
	}
	return said
}

// plainly replaces the names of a plain command's checks by those in its TaskInfo.
var plainly = strings.NewReplacer(
	"check "+machine.CheckID{Process: taskinfo.Process, Check: taskinfo.StartupCheck}.String(), "its health_check",
	"check "+machine.CheckID{Process: taskinfo.Process, Check: taskinfo.HealthCheck}.String(), "its health_check",
)

// line formats the message of a status: one line of at most 1 KiB.
func line(said string) *string {
	said = machine.Line(said)
	first, size := utf8.DecodeRuneInString(said)
	said = string(unicode.ToUpper(first)) + said[size:]
	return &said
}
