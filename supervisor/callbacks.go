package supervisor

import (
	"context"
	"errors"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Callbacks holds the callbacks and settings supplied by the caller of Run, such as a Mesos
// agent session. All fields are optional. StateChanged is called from the loop; Withdraw and
// AwaitAcknowledged run in separate goroutines.
type Callbacks struct {
	// StateChanged is called when the supervisor has attached to the task, after every record,
	// and when the task's Health changes with time. It must not block or retain m. For a
	// quarantined task, m is nil and reason is set.
	StateChanged func(m *machine.Machine, reason error)

	// NotApplied is called from the loop with a line that describes the requested settings that do
	// not take effect, or "". It is called before the first process starts, and when that may have
	// changed.
	NotApplied func(description string)

	// CgroupsReady is called from the loop if the task has cgroups, before this supervisor starts
	// any process.
	CgroupsReady func(l task.Launch, shimPid int, cgroups cgroup.Location)

	// Kills delivers requests to kill the task. A request that has an effect is recorded like a
	// user's request. Requests may be redelivered after a restart. The channel is read until
	// Run returns.
	Kills <-chan machine.KillRequested

	// RestartReplies delivers the scheduler's replies under a restart budget. The channel is read
	// only while the task is supervised normally, so the sender must not block.
	RestartReplies <-chan health.RestartReply

	// Withdraw removes the task from service discovery. It is called when an announced task
	// with live processes is stopping, before anything is done to those processes. If the
	// supervisor crashes in the meantime, the next one calls it again. Withdraw must return
	// within a second after its context is done; the stop then continues. If nil, tasks are not
	// announced.
	Withdraw func(context.Context) error

	// AwaitAcknowledged is called when the task has finished and has no processes left. It
	// returns once the final state has been acknowledged; only then may the shim exit. After an
	// error or a crash, the next supervisor calls it again. It may block indefinitely: control
	// requests and the shim are served in the meantime. It must return when its context is
	// done, which is after WaitTimeout if the task's shim was lost.
	AwaitAcknowledged func(context.Context) error

	// Agent returns the state of the Mesos agent session, for metrics. It may be called at any
	// time from any goroutine and must not block. It is nil if there is no agent.
	Agent func() metrics.Agent

	// Contained indicates that the shim is the init process of a container, which terminates
	// with it. If the shim dies, it is not restarted. The remaining processes are killed, and
	// once they are gone the task is recorded as lost unless it had already finished.
	// StateChanged and AwaitAcknowledged are called as usual, and Run returns ErrShimLost.
	Contained bool

	// MaxDisk is the disk allocated to the container. A resize above it is rejected. Zero means
	// no maximum.
	MaxDisk task.Size
}

// ErrShimLost indicates that the shim of a contained task has died and that the task has no
// processes left.
var ErrShimLost = errors.New("the shim died, which terminated its container")

// reportState calls Callbacks.StateChanged, unless the next record changes the task's restart
// request. Status updates are rate-limited, so one without that change would delay it.
func (s *supervisor) reportState() {
	if s.Callbacks.StateChanged != nil {
		s.healthDue = s.machine.Health().NextChange(now().Boot)
		s.reportedFull = s.machine.DiskFull()
		if !s.machine.PermissionDue(now()) {
			s.Callbacks.StateChanged(s.machine, nil)
		}
	}
}

// reportStateIfDue reports a health change that happens without a record.
func (s *supervisor) reportStateIfDue() {
	diskChanged := s.attached && s.reportedFull != s.machine.DiskFull()
	if diskChanged || (s.healthDue != 0 && now().Boot >= s.healthDue) {
		s.reportState()
	}
}
