package leader

import "github.com/dewarhq/dewar/scheduler/fsm"

// ReasonExecutorTerminated is Mesos' reason for a task whose container has ended, or could not be created.
const ReasonExecutorTerminated = "REASON_EXECUTOR_TERMINATED"

// ForLog prepares a status update for the log; the leader calls it before it proposes one. It drops
// Stderr unless an update may record it. It also derives ShimLost, Vanished and, after a reboot,
// HostShutdown. Those depend on the wording of Mesos' messages, which Apply must not.
func ForLog(s *fsm.State, r fsm.Reported) fsm.Reported {
	t := s.Tasks[r.Task]
	r.HostShutdown = r.HostShutdown || followsReboot(&r, t)
	if t == nil || s.Jobs[t.Job].Update == nil {
		r.Stderr = ""
	}
	if t == nil || (t.Health == nil && !t.AwaitsReport) {
		r.NoHealth = false
	}
	hasRun := t != nil && !t.Ran.IsZero()
	r.ShimLost = hasRun && losesShim(&r)
	describeVolumes(s, t, &r)
	return r
}

// followsReboot reports whether a report comes from an agent that has started again and found the
// task's container gone. Only the message distinguishes that from a lost shim. t may be nil.
func followsReboot(r *fsm.Reported, t *fsm.Task) bool {
	return t != nil && t.Status != fsm.TaskAssigned && r.HostFault && r.Message == "Abnormal executor termination: unknown container"
}

// losesShim reports whether a task has ended because its shim died. Either its supervisor reports
// that, or the agent reports the end of the container.
func losesShim(r *fsm.Reported) bool {
	if r.Status != fsm.TaskFailed && r.Status != fsm.TaskLost {
		return false
	}
	bySupervisor := r.Health != nil && r.Health.HostFault
	byAgent := r.HostFault && r.Reason == ReasonExecutorTerminated
	return bySupervisor || byAgent
}
