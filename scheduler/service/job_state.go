package service

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task/health"
)

// JobState returns a one-word state for a job, and its severity. An update that needs attention
// raises the severity, but the state still describes the instances.
func JobState(s *fsm.State, j *fsm.Job, statuses []fsm.Status) (string, Severity) {
	state, level := summarizeInstances(j, statuses)
	if query.HasHolds(s, j) {
		level = max(level, SeverityWaiting)
	}
	if UpdateBadge(j) != "" {
		level = max(level, SeverityChanging)
	}
	return state, level
}

// UpdateBadge returns the state of the job's update if it needs attention, and "" otherwise.
func UpdateBadge(j *fsm.Job) string {
	u := LastUpdate(j)
	switch {
	case u == nil, u.Status == fsm.RollingForward, u.Status == fsm.RolledForward, u.Status == fsm.UpdateAborted:
		return ""
	case u != j.Update && (len(u.Steps) == 0 || time.Since(u.Steps[len(u.Steps)-1].At) > time.Hour):
		return ""
	}
	return UpdateStates[u.Status]
}

func summarizeInstances(j *fsm.Job, statuses []fsm.Status) (string, Severity) {
	worst := SeverityOK
	var runs, killed, killing, degraded, notReady bool
	for _, status := range statuses {
		worst = max(worst, SeverityOf(status))
		runs = runs || status == fsm.TaskRunning
		killed = killed || status == fsm.TaskKilled || status == StateStopped
		killing = killing || status == fsm.TaskKilling
		degraded = degraded || status == StateDegraded
		notReady = notReady || status == StateNotReady
	}
	serves := runs || degraded
	switch {
	case worst == SeverityFailing, query.FailingRun(j) != nil:
		return "FAILING", SeverityFailing
	case notReady && !serves && j.Configs[j.Revision].Job.Service:
		return "UNAVAILABLE", SeverityFailing
	case degraded, notReady:
		return string(StateDegraded), SeverityWaiting
	case worst == SeverityWaiting:
		return v1.TaskPending, SeverityWaiting
	case j.Update != nil && j.Update.Status == fsm.RollingForward:
		return "UPDATING", SeverityOK
	case runs:
		return v1.TaskRunning, SeverityOK
	case killing:
		return v1.TaskKilling, SeverityOK
	case worst == SeverityChanging:
		return v1.TaskStarting, SeverityOK
	case j.Cron != nil && j.Cron.Suspended == "":
		return "SCHEDULED", SeverityOK
	case j.Cron != nil && j.Cron.Suspended == fsm.CronPaused:
		return "SCHEDULE_PAUSED", SeverityOK
	case killed, j.Size == 0:
		return string(StateStopped), SeverityOK
	case j.Cron != nil, j.Configs[j.Revision].Job.Service: // these never finish
		return string(StateStopped), SeverityOK
	case slices.Contains(statuses, fsm.StatusDiscarded):
		return string(fsm.StatusDiscarded), SeverityOK
	}
	return v1.TaskFinished, SeverityOK
}

// JobCause explains the state of a job in one line, by the check that most instances fail, by its
// worst instance, by a failing cron run, or else by its last update. It returns "" if there is
// nothing to explain. If nothing is worse than a pending task, it also returns the first one, whose
// cause only the leader knows.
//
// During a rollback, the failure of the update comes first, because the instances no longer show it.
func JobCause(s *fsm.State, j *fsm.Job, states []fsm.Status) (cause string, pending *fsm.Task) {
	if failure := rollbackCause(j.Update); failure != "" {
		return fmt.Sprintf("update to revision %d: %s", j.Update.Revision, failure), nil
	}
	worst := slices.IndexFunc(states, func(state fsm.Status) bool { return SeverityOf(state) == SeverityFailing })
	if worst < 0 {
		worst = slices.IndexFunc(states, func(state fsm.Status) bool { return state == StateDegraded || state == StateNotReady })
	}
	if worst >= 0 {
		if budget := RestartBudget(s, j); budget != nil && budget.SharedCause != "" {
			return health.PlainText(budget.SharedCause), nil
		}
		return instanceCause(s, fsm.Slot{Job: j.Key, Instance: worst}), nil
	}
	if failing := describeFailingRun(j); failing != "" {
		return failing, nil
	}
	if i := slices.Index(states, fsm.TaskPending); i >= 0 {
		pending = s.Tasks[s.Instances[fsm.Slot{Job: j.Key, Instance: i}].Task]
	} else if replacements := PendingReplacements(s, j); len(replacements) > 0 {
		pending = replacements[0]
	}
	if u := LastUpdate(j); u != nil && u.Status != fsm.RolledForward {
		cause = updateNote(j, u)
	}
	if query.HasHolds(s, j) && !j.Update.IsRollingBack() {
		cause += "; waiting for a host that could run it"
	}
	return cause, pending
}

// PendingReplacements returns the pending tasks of the instances whose old task is still running, as during
// a hold or an overlap. State.Counts has only the pending task of such an instance, whereas InstanceStates
// may have only the running one.
func PendingReplacements(s *fsm.State, j *fsm.Job) (pending []*fsm.Task) {
	if s.Counts(j.Key)[fsm.TaskPending] == 0 {
		return nil
	}
	for i := range j.Size {
		slot := fsm.Slot{Job: j.Key, Instance: i}
		inst := s.Instances[slot]
		if !inst.Overlap {
			continue
		}
		newest, older := s.Tasks[inst.Task], s.Older(slot)
		if newest != nil && newest.Status == fsm.TaskPending && older != nil && older.Status == fsm.TaskRunning {
			pending = append(pending, newest)
		}
	}
	return pending
}

func instanceCause(s *fsm.State, slot fsm.Slot) string {
	t := TaskWithLog(s, s.Tasks[s.Instances[slot].Task])
	step := ExplainingStep(t)
	message := cmp.Or(step.Message, step.Reason)
	if t.WaitsForRestart() {
		message = "check " + t.Health.Restart.Value().Check + " fails; waiting to restart"
	}
	instance := v1.Instance{Health: new(InstanceHealth(s, slot, time.Now())), Task: &v1.Task{Message: message}}
	return instance.Explain()
}

// updateNote describes an update by its first failure, or else by its progress or outcome.
func updateNote(j *fsm.Job, u *fsm.Update) string {
	prefix := fmt.Sprintf("update to revision %d: ", u.Revision)
	switch {
	case len(u.Failures) > 0 && UpdateBadge(j) != "":
		return prefix + describeUpdateFailure(u.Failures[0])
	case u == j.Update:
		return prefix + FormatUpdateProgress(u)
	}
	note := prefix + strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(UpdateStates[u.Status], "UPDATE_"), "_", " "))
	// The scheduler can roll back without a failure of an instance, as when it cannot reserve resources.
	i := slices.IndexFunc(u.Steps, func(s fsm.UpdateStep) bool { return s.Status == fsm.RollingBack && s.By == "" && s.Message != "" })
	if i >= 0 && UpdateBadge(j) != "" {
		note += ": " + wording.Reword(u.Steps[i].Message)
	}
	return note
}

// FormatUpdateProgress describes an active update: "2 of 6 updated, 1 in progress".
func FormatUpdateProgress(u *fsm.Update) string {
	outcome := "updated"
	if u.IsRollingBack() {
		outcome = "rolled back"
	}
	progress := fmt.Sprintf("%d of %d %s", u.Next-u.InFlight-u.Failed, len(u.Order), outcome)
	if u.InFlight > 0 {
		progress += fmt.Sprintf(", %d in progress", u.InFlight)
	}
	if u.Failed > 0 {
		progress += fmt.Sprintf(", %d failed", u.Failed)
	}
	return progress
}

// LastUpdate returns the update in progress or else the most recent one, or nil if there is
// none.
func LastUpdate(j *fsm.Job) *fsm.Update {
	if j.Update == nil && len(j.RecentUpdates) > 0 {
		return j.RecentUpdates[len(j.RecentUpdates)-1]
	}
	return j.Update
}
