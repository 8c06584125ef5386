package thrift

import (
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

type controlArgs struct {
	Key     updateKey `thrift:"1"`
	Message string    `thrift:"3"`
}

type rollbackArgs struct {
	Key     updateKey `thrift:"1"`
	Message string    `thrift:"2"`
}

func (c *call) pauseJobUpdate(in controlArgs, _ *result) error {
	return c.controlUpdate(in, fsm.Pause, fsm.ForwardPaused, fsm.BackPaused)
}

func (c *call) resumeJobUpdate(in controlArgs, _ *result) error {
	return c.controlUpdate(in, fsm.Resume, fsm.RollingForward, fsm.RollingBack)
}

func (c *call) abortJobUpdate(in controlArgs, _ *result) error {
	return c.controlUpdate(in, fsm.Abort, fsm.UpdateAborted)
}

func (c *call) rollbackJobUpdate(in rollbackArgs, _ *result) error {
	return c.controlUpdate(controlArgs(in), fsm.Rollback, fsm.RollingBack)
}

// controlUpdate applies an action to an update. Clients retry calls, so it does nothing if the
// update already has one of the target statuses.
func (c *call) controlUpdate(in controlArgs, action fsm.Action, targetStatuses ...fsm.UpdateStatus) error {
	u, err := c.findUpdate(in.Key)
	if err != nil || slices.Contains(targetStatuses, u.Status) {
		return err
	}
	return c.propose(fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: u.job.Key, Revision: u.Revision, Action: action, Reason: truncateReason(in.Message)}})
}

func (c *call) pulseJobUpdate(key field1[updateKey], out *result) error {
	const pulseOK, pulseFinished = 1, 2
	err := c.controlUpdate(controlArgs{Key: key.Value}, fsm.Pulse)
	if err == nil {
		out.Pulse = &field1[int]{pulseOK}
	} else if u, findErr := c.findUpdate(key.Value); findErr == nil && (u.isFinished() || u.Settings.PulseMS == 0) {
		out.Pulse, err = &field1[int]{pulseFinished}, nil
	}
	return err
}
