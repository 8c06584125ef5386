package aurora

import (
	"slices"

	"github.com/dewarhq/dewar/scheduler/core"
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
	return c.control(in, core.Pause, core.ForwardPaused, core.BackPaused)
}

func (c *call) resumeJobUpdate(in controlArgs, _ *result) error {
	return c.control(in, core.Resume, core.RollingForward, core.RollingBack)
}

func (c *call) abortJobUpdate(in controlArgs, _ *result) error {
	return c.control(in, core.Abort, core.UpdateAborted)
}

func (c *call) rollbackJobUpdate(in rollbackArgs, _ *result) error {
	return c.control(controlArgs(in), core.Rollback, core.RollingBack)
}

// control decides on an update, unless it has a status to which that leads: clients repeat calls.
func (c *call) control(in controlArgs, action core.Action, done ...core.UpdateStatus) error {
	u, err := c.update(in.Key)
	if err != nil || slices.Contains(done, u.Status) {
		return err
	}
	return c.propose(core.Event{UpdateControlled: &core.UpdateControlled{Job: u.job.Key, Revision: u.Revision, Action: action, Reason: reason(in.Message)}})
}

func (c *call) pulseJobUpdate(key first[updateKey], out *result) error {
	const goesOn, needsNone = 1, 2
	err := c.control(controlArgs{Key: key.Value}, core.Pulse)
	if err == nil {
		out.Pulse = &first[int]{goesOn}
	} else if u, unknown := c.update(key.Value); unknown == nil && (u.over() || u.Settings.PulseMS == 0) {
		out.Pulse, err = &first[int]{needsNone}, nil
	}
	return err
}
