package service

import (
	"fmt"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/query"
)

// RestartBudget returns the use of a job's restart budget, or nil if the job has none.
func RestartBudget(s *fsm.State, j *fsm.Job) *v1.RestartBudget {
	if !query.HasRestartBudget(j) {
		return nil
	}
	q := s.RestartQueue(j)
	if len(q.Grantees)+len(q.Waiting) == 0 && j.Configs[j.Revision].Job.RestartBudget == nil {
		return nil
	}
	b := &v1.RestartBudget{MaxUnavailable: q.MaxUnavailable, Holders: []v1.HealthRestart{}, Waiting: []v1.HealthRestart{}, SharedCause: q.SharedCause}
	for _, t := range q.Grantees {
		b.Holders = append(b.Holders, convertHolder(t))
	}
	for _, t := range q.Waiting {
		b.Waiting = append(b.Waiting, convertRequest(t, v1.RestartWaiting))
	}
	return b
}

func convertRequest(t *fsm.Task, state string) v1.HealthRestart {
	request := t.Health.Restart.Value()
	return v1.HealthRestart{Instance: t.Instance, Task: t.ID, State: state, Since: t.Restart.Wait.Since, Process: request.Process, Check: request.Check, Listed: t.Listed()}
}

func convertHolder(t *fsm.Task) v1.HealthRestart {
	grant := t.Restart.UsedGrant
	if grant.Since.IsZero() {
		return convertRequest(t, v1.RestartGranted)
	}
	r := v1.HealthRestart{Instance: t.Instance, Task: t.ID, State: v1.RestartBegun, Since: grant.Since, Process: grant.Process, Check: grant.Check, Listed: t.Listed()}
	if grant.TimedOut {
		r.State = v1.RestartTimedOut
	}
	return r
}

// restartCauses explains, by instance, what the restart budget means for it. b may be nil. The
// result has durations only if now is not zero, because they keep instances from being grouped.
func restartCauses(key fsm.Key, b *v1.RestartBudget, now time.Time) map[int]v1.Cause {
	if b == nil {
		return nil
	}
	causes := map[int]v1.Cause{}
	for _, r := range slices.Concat(b.Waiting, b.Holders) {
		elapsed := ""
		if !now.IsZero() {
			elapsed = fmt.Sprintf(" for %v", max(0, now.Sub(r.Since)).Round(time.Second))
		}
		switch r.State {
		case v1.RestartWaiting:
			listing := "not listed"
			if r.Listed {
				listing = "still listed"
			}
			causes[r.Instance] = withCommand(leader.Causef(v1.CauseBudgetWaiting, "check %s fails; waiting%s for permission to restart (restart_budget); %s", r.Check, elapsed, listing),
				leader.Advise("job restart", fsm.Slot{Job: key, Instance: r.Instance}))
		case v1.RestartGranted:
			causes[r.Instance] = leader.Causef(v1.CauseBudgetHeld, "check %s fails; the permission to restart is on its way to the executor", r.Check)
		case v1.RestartTimedOut:
			causes[r.Instance] = leader.Causef(v1.CauseBudgetHeld, "check %s failed, and the executor restarted without permission (restart_budget.timeout); holding the restart budget%s", r.Check, elapsed)
		default:
			causes[r.Instance] = leader.Causef(v1.CauseBudgetHeld, "restarted because check %s failed; holding the restart budget%s until it has recovered", r.Check, elapsed)
		}
	}
	return causes
}
