package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// planPlainRestart adds the next step of a restart that IgnoresHealth: a batch task need never be ready, and an
// Aurora client watches health itself. An instance is down from its stop until its replacement is first seen RUNNING,
// or until it is no longer wanted. Such a restart has no time limit, and never fails.
func (l *Leader) planPlainRestart(now time.Time, job *fsm.Job, d *Decision) {
	r := l.rollouts[job.Key]
	makemap.IfNil(&r.passed)
	down := 0
	for _, replaced := range job.Rolling.Replaced {
		i := replaced.Instance
		switch {
		case !l.state.IsWanted(job, i), r.passed[i]:
		case l.state.InstanceRunning(fsm.Slot{Job: job.Key, Instance: i}):
			r.passed[i] = true
		default:
			down++
		}
	}
	remaining := slices.DeleteFunc(slices.Clone(job.Rolling.Remaining), func(i int) bool { return !l.state.IsWanted(job, i) })
	step := fsm.RestartAdvanced{Job: job.Key, Began: job.Rolling.Began, End: down == 0 && len(remaining) == 0}
	for _, i := range remaining {
		if down+len(step.Stop) >= job.Rolling.AtOnce {
			break
		}
		step.Stop = append(step.Stop, fsm.Replaced{Instance: i, Was: fsm.WasReady})
		delete(r.passed, i) // an earlier restart may have replaced it too
	}
	if step.End || len(step.Stop) > 0 {
		d.Events = append(d.Events, fsm.Event{At: now, RestartAdvanced: &step})
	}
}
