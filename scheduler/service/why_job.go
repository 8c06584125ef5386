package service

import (
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task/health"
)

// explainJob returns the causes that concern a job as a whole. The job need not exist.
func explainJob(s *fsm.State, key fsm.Key) (causes []v1.Cause) {
	j := s.Jobs[key]
	if j == nil {
		return nil
	}
	switch {
	case j.Update != nil:
		causes = append(causes, explainUpdate(s, j))
	case j.Rolling != nil:
		causes = append(causes, v1.Cause{Code: v1.CauseRestarting, Message: describeRollout(s, j)})
	}
	if cause := rollbackCause(j.Update); cause != "" {
		causes = append(causes, leader.Causef(v1.CauseRollingBack, "the update to revision %d is being rolled back: %s", j.Update.Revision, cause))
	}
	if j.Update == nil && UpdateBadge(j) != "" {
		causes = append(causes, explainFailedUpdate(j))
	}
	if f := j.RestartFailure; f != nil {
		causes = append(causes, leader.Causef(v1.CauseRestartFailed, "the last restart failed: %s", health.Reword(wording.Reword(f.Message))))
	}
	if failing := describeFailingRun(j); failing != "" {
		causes = append(causes, leader.Causef(v1.CauseCronFailing, "%s; see \"dewar cron history %s\"", failing, key))
	}
	if missing := query.ExplainMissingHosts(s, key); missing != "" {
		causes = append(causes, v1.Cause{Code: v1.CauseHostsMissing, Message: missing})
	}
	return causes
}

// explainUpdate describes the update of a job and, if it is paused, the command that continues it.
func explainUpdate(s *fsm.State, j *fsm.Job) v1.Cause {
	progress := describeRollout(s, j)
	u := j.Update
	action := "update resume"
	note := ""
	switch {
	case u.Status == fsm.RollingForward || u.Status == fsm.RollingBack:
		return v1.Cause{Code: v1.CauseUpdating, Message: progress}
	case u.Status == fsm.ForwardWaits || u.Status == fsm.BackWaits:
		action = "update pulse"
	case len(s.UnhealthyCanaries(j)) > 0:
		action = "job rollback"
		note = "a canary is not healthy; "
	case len(query.Canaries(s, j)) > 0 && u.Batch == 1:
		action = "job promote"
		note = "the canaries are healthy; "
	}
	return leader.Causef(v1.CauseUpdatePaused, "%s; %srun %q", progress, note, leader.Advise(action, j.Key))
}

// explainFailedUpdate describes the outcome of a job's last update, and its first failure.
func explainFailedUpdate(j *fsm.Job) v1.Cause {
	u := LastUpdate(j)
	outcome := "failed"
	if u.Status == fsm.RolledBack {
		outcome = "was rolled back"
	}
	if len(u.Failures) > 0 {
		outcome += ": " + describeUpdateFailure(u.Failures[0])
	}
	return leader.Causef(v1.CauseUpdateFailed, "the update to revision %d %s; see \"dewar update status %s\"", u.Revision, outcome, j.Key)
}
