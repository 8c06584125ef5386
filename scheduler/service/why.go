package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task/health"
)

// maxAncestors is the maximum number of earlier tasks reported for an instance. Of several
// instances, each gets only one.
const maxAncestors = 5

// Why explains the state of one instance of a job. With AllInstances, it explains those that are
// not healthy, or whose replacement is blocked or not ready. Only the leader knows the reasons.
func (s *Service) Why(ctx context.Context, p Principal, key fsm.Key, selected int) (v1.Why, error) {
	v, err := s.viewJob(p, key)
	if err := cmp.Or(err, s.node.RequireLeader()); err != nil {
		return v1.Why{}, err
	}
	if selected >= v.Size {
		return v1.Why{}, instanceNotFound(v.Job, selected)
	}
	held := map[string]v1.Cause{}
	if s.config.Loop.WaitCauses != nil {
		held, err = s.config.Loop.WaitCauses(key)
		if err != nil {
			return v1.Why{}, s.node.classify(err)
		}
	}
	out := v1.Why{Job: string(key), Instances: []v1.WhyInstance{}, Rolling: v.rollout, RestartBudget: v.budget}
	out.RestartFailure = convertRestartFailure(v.RestartFailure)
	if selected == AllInstances || v.summary.Stale.Affects(selected) {
		out.Stale = v.summary.Stale
	}
	var elapsedAt time.Time
	if selected == AllInstances {
		out.Size = v.Size
		out.Health = v.summary.Health
	} else {
		elapsedAt = time.Now()
	}
	restarts := restartCauses(key, v.budget, elapsedAt)
	s.store.View(func(state *fsm.State) {
		out.Missing = query.ExplainMissingHosts(state, key)
		out.Details = explainJob(state, key)
	})
	out.Details = append(out.Details, explainNotApplied(v.serving, selected)...)
	ancestors := maxAncestors
	if selected == AllInstances && v.Size > 1 {
		ancestors = 1
	}
	vetoes := map[int]*v1.Vetoes{} // by revision, because tasks of the same revision have the same vetoes
	for i, t := range v.tasks {
		if selected != AllInstances && selected != i {
			continue
		}
		if selected == AllInstances && !needsExplanation(v, i, held) {
			continue
		}
		explanation := explainInstance(s.store, v, i, ancestors, held, restarts[i])
		if t != nil && t.Status == fsm.TaskPending && s.config.Loop.Vetoes != nil {
			waitsForVolume := held[t.ID].Code != "" && len(v.Configs[t.Revision].Job.Task.Storage) > 0 // other agents are irrelevant
			if !waitsForVolume && !waitsForPolicy(held[t.ID], held[v.serving[i].ID]) {
				if vetoes[t.Revision] == nil {
					vetoes[t.Revision], err = s.findVetoes(ctx, t, held[t.ID].Code == v1.CausePreemptionSuspended)
					if err != nil {
						return v1.Why{}, err
					}
				}
				explanation.Vetoes = vetoes[t.Revision]
				if s.config.CanReserve && time.Since(t.Since()) >= quotaHintDelay && lacksOffers(explanation.Vetoes) {
					explanation.Details = slices.Insert(explanation.Details, 1, quotaHint)
				}
			}
			if mesos := s.node.MesosStatus(); mesos != "" && mesos != v1.Connected {
				explanation.Details = append(explanation.Details, leader.Causef(v1.CauseDisconnected, "the scheduler is not connected to the Mesos master: %s", mesos))
			}
		}
		if t != nil && held[t.ID].Code == v1.CauseHeld && s.config.Loop.HoldReason != nil {
			explanation.Unplaceable = s.config.Loop.HoldReason(t.Slot())
		}
		for _, cause := range explanation.Details {
			explanation.Causes = append(explanation.Causes, cause.Message)
		}
		out.Instances = append(out.Instances, explanation)
	}
	return redacted(p, key, out), nil
}

// waitsForPolicy reports, from the causes of its two tasks, whether a held instance has a host, and waits only for
// permission to stop its old task. The vetoes of its new task would blame the resources of the old one.
func waitsForPolicy(newTask, oldTask v1.Cause) bool {
	return newTask.Code == v1.CauseHeld && (oldTask.Code == v1.CauseSLAPolicy || oldTask.Code == v1.CauseCoordinator)
}

// needsExplanation reports whether an instance is not healthy, or its replacement is blocked or not
// ready. held is the result of Loop.WaitCauses.
func needsExplanation(v *jobView, i int, held map[string]v1.Cause) bool {
	inst := v.instances[i]
	newest := v.tasks[i]
	switch {
	case !v.health[i].Ready, v.health[i].CrashLoop: // includes an instance without a task
		return true
	case inst.Overlap && inst.Updating.IsZero() && !newest.Ready():
		// An overlap reports its healthier task, and outside an update no timeout exposes a stuck replacement.
		return true
	case held[newest.ID].Code != "", held[v.serving[i].ID].Code != "":
		return true
	}
	return isUnkillable(v.older[i])
}

// explainInstance returns the causes of an instance's state. A failure that keeps the instance
// from being ready comes first. held is the result of Loop.WaitCauses, and restartCause the instance's
// entry of restartCauses.
func explainInstance(st *store.Store, v *jobView, i, ancestors int, held map[string]v1.Cause, restartCause v1.Cause) v1.WhyInstance {
	inst := v.instances[i]
	t := v.tasks[i]
	h := &v.health[i]
	if t == nil {
		return v1.WhyInstance{Instance: i, Status: strings.ToUpper(string(inst.Wanted)), Since: v.Created, Details: []v1.Cause{explainNoTask(v.Job, i, inst)}}
	}
	causes := []v1.Cause{explainStatus(v.Job, inst, t, time.Now())}
	causes[0].Heading = StatusHeading(t.Status, t.Host)
	switch cause := held[t.ID]; {
	case cause.Code == "":
	case cause.Code != v1.CauseOverlap && t.Status == fsm.TaskPending: // its last message announced the preemption
		cause.Heading = string(t.Status)
		cause.Message = cause.Heading + ": " + cause.Message
		causes[0] = cause
	default:
		causes = append(causes, cause)
	}
	if old := v.serving[i]; old != t && held[old.ID].Code != "" {
		cause := held[old.ID]
		cause.Message = fmt.Sprintf("old task%s: %s", hostSuffix(old), cause.Message)
		causes = append(causes, cause)
	}
	if old := v.older[i]; inst.Fallback != nil && !t.Listed() && isStarting(old) {
		causes = append(causes, leader.Causef(v1.CauseOverlap, "the old task is being replaced, because the new one does not serve yet: revision %d is %s%s",
			old.Revision, StatusHeading(old.Status, old.Host), statusDetail(old)))
	}
	causes = append(causes, listHistory(st, inst, t, ancestors)...)
	if c := v.Configs[t.Revision]; c != nil && isBeingFetched(t) {
		if n := len(c.Job.Task.Artifacts); n > 0 {
			causes = slices.Insert(causes, 1, leader.Causef(v1.CauseDownloading, "no process has started yet: downloading %s", text.Count(n, "artifact")))
		}
		for _, image := range c.Job.Task.ImageNames() {
			causes = slices.Insert(causes, 1, leader.Causef(v1.CauseDownloading, "no process has started yet: pulling image %s", text.RedactImage(image)))
		}
	}
	if v.Cron != nil && inst.Wanted != fsm.Runs {
		causes = append(causes, explainSchedule(v.Job, v1.CauseCronSchedule, ""))
	}
	st.View(func(state *fsm.State) {
		causes = addFailures(causes, t, state.Tasks[t.Ancestor], h)
		if needsMemoryHint(state, t) || needsMemoryHint(state, state.Tasks[t.Ancestor]) {
			causes = append(causes, v1.Cause{Code: v1.CauseMemoryHint, Message: memoryHint})
		}
		if message := explainOldExecutor(state, t); message != "" {
			causes = slices.Insert(causes, 0, v1.Cause{Code: v1.CauseOldExecutor, Message: message})
		}
	})
	for _, stopping := range []*fsm.Task{v.older[i], t} {
		if isUnkillable(stopping) {
			causes = slices.Insert(causes, 0, leader.Causef(v1.CauseUnkillable, "cannot stop%s: %s", hostSuffix(stopping), stopping.Health.Reason))
		}
	}
	if v.Update != nil {
		restartCause.Commands = nil // a job cannot be restarted during an update
	}
	if restartCause.Code != "" {
		causes = slices.Insert(causes, 0, restartCause)
	}
	return v1.WhyInstance{Instance: i, Status: string(t.Status), Since: t.Since(), Details: causes, CrashLoop: h.CrashLoop}
}

// addFailures adds the last failure and the crash loop of an instance to causes, which start with
// the status of its newest task t. ancestor is the task before t, or nil.
func addFailures(causes []v1.Cause, t, ancestor *fsm.Task, h *v1.InstanceHealth) []v1.Cause {
	restarts := text.Count(h.Restarts, "restart")
	if h.CrashLoop && t.Status != fsm.TaskThrottled { // that status reports the crash loop
		position := 0
		if h.LastFailure == nil {
			position = 1
		}
		message := "crash loop"
		if h.Restarts > 0 { // runs that exit with status 0 can form a crash loop, but are not counted
			message += ": " + restarts + " so far"
		}
		causes = slices.Insert(causes, position, v1.Cause{Code: v1.CauseCrashLoop, Message: message})
	}
	switch f := h.LastFailure; {
	case f == nil:
		return causes
	case h.CrashLoop || failureIsCause(t, ancestor, f):
		return slices.Insert(causes, 0, v1.Cause{Code: v1.CauseProcessFailed, Message: f.String()})
	default:
		return append(causes, leader.Causef(v1.CauseLastFailure, "last failure: %s; %s so far", f.String(), restarts))
	}
}

// failureIsCause reports whether an instance's last failure explains why its newest task is
// not ready, as opposed to one from which it has recovered.
func failureIsCause(t, ancestor *fsm.Task, f *v1.ProcessFailure) bool {
	switch {
	case t.Ready(), t.KillReason != "":
		return false
	case f.Task != t.ID:
		return f.Task == t.Ancestor && t.Ran.IsZero() && failedByItself(ancestor)
	case t.Status == fsm.TaskRunning || t.Status == fsm.TaskStarting:
		return t.Health.Cause == health.CauseLastFailure
	}
	return failedByItself(t)
}

// failedByItself reports whether a task, which may be nil, has failed, and not because of its host.
func failedByItself(t *fsm.Task) bool {
	if t == nil || t.Status != fsm.TaskFailed {
		return false
	}
	return t.Health == nil || !t.Health.HostFault
}

// explainNoTask explains an instance that has never had a task, or whose tasks have expired.
func explainNoTask(j *fsm.Job, instance int, inst *fsm.Instance) v1.Cause {
	u := j.Update
	rollsForward := u != nil && !u.IsRollingBack()
	restart := leader.Advise("job restart", fsm.Slot{Job: j.Key, Instance: instance})
	switch {
	case inst.Wanted == fsm.Scheduled:
		return explainSchedule(j, v1.CauseNotStarted, "has not run yet; ")
	case rollsForward && instance < u.To && slices.Contains(u.Order[u.Next:], instance):
		return leader.Causef(v1.CauseNotStarted, "not started yet: waiting for the update to revision %d (%s)", u.Revision, u.Status)
	case inst.Wanted == fsm.Absent:
		return leader.Causef(v1.CauseNoHost, "not running: the job has more instances than hosts")
	case j.Cron != nil:
		return explainSchedule(j, v1.CauseNotStarted, "not running; ")
	case inst.Wanted == fsm.Done:
		return leader.Causef(v1.CauseNoResult, "the result is unknown, because an older scheduler has discarded it; run %q to repeat the instance", restart)
	case u != nil:
		return leader.Causef(v1.CauseStopped, "not running, unless the update starts it")
	}
	return leader.Causef(v1.CauseStopped, "not running (%s); run %q to start it", inst.Wanted, restart)
}

// explainSchedule returns a cause that describes the schedule of a cron job.
func explainSchedule(j *fsm.Job, code, prefix string) v1.Cause {
	cause := v1.Cause{Code: code, Message: prefix + "cron schedule: " + describeSchedule(j)}
	if j.Cron != nil && j.Cron.Suspended != "" {
		return withCommand(cause, leader.Advise("cron resume", j.Key))
	}
	return cause
}

// withCommand adds a command that the message of a cause does not quote.
func withCommand(cause v1.Cause, command leader.Command) v1.Cause {
	cause.Commands = append(cause.Commands, string(command))
	return cause
}

// Offers do not show that a quota limits them. A quota requires a role, as reservations do.
var quotaHint = v1.Cause{Code: v1.CauseQuotaHint, Message: "if agents have more free than they offer, check the Mesos quota of the scheduler's role"}

const quotaHintDelay = 10 * time.Second

// lacksOffers reports whether more or larger offers would let a task be placed.
func lacksOffers(v *v1.Vetoes) bool {
	isTooSmall := func(r v1.Veto) bool { return r.Code == v1.VetoResources || r.Code == v1.VetoNoOffer }
	return v.Agents == 0 || (v.Fit == 0 && slices.ContainsFunc(v.Reasons, isTooSmall))
}

// findVetoes asks the leader why a pending task fits on no agent.
func (s *Service) findVetoes(ctx context.Context, t *fsm.Task, preemptionSuspended bool) (*v1.Vetoes, error) {
	placeVetoes, err := s.config.Loop.Vetoes(ctx, t)
	if err != nil {
		return nil, s.node.classify(err)
	}
	vetoes := convertVetoes(placeVetoes)
	if preemptionSuspended {
		vetoes.PreemptionSuspended = true
		return vetoes, nil
	}
	s.store.View(func(state *fsm.State) {
		if j := state.Jobs[t.Job]; j != nil && j.Configs[t.Revision] != nil {
			vetoes.Yield, vetoes.Spared = leader.CountPreemptible(state, t, time.Now(), placeVetoes.Unsuitable)
		}
	})
	return vetoes, nil
}

func convertVetoes(p place.Vetoes) *v1.Vetoes {
	out := &v1.Vetoes{Agents: p.Agents, Fit: p.Fit}
	for _, r := range p.Reasons {
		out.Reasons = append(out.Reasons, v1.Veto(r))
	}
	if p.Nearest != nil {
		near := v1.Nearest(*p.Nearest)
		out.Nearest = &near
	}
	return out
}

// listHistory explains how the ancestors of an instance's task terminated.
func listHistory(st *store.Store, inst *fsm.Instance, t *fsm.Task, limit int) (causes []v1.Cause) {
	st.View(func(state *fsm.State) {
		if inst.Avoid != "" && inst.Wanted == fsm.Runs {
			causes = append(causes, leader.Causef(v1.CauseAvoidingAgent, "avoiding agent %s, where the previous task terminated", agentName(state, inst.Avoid)))
		}
		previous := ""
		hasDropped := map[string]bool{} // by agent, whose messages differ only in the path of the sandbox
		for range limit {
			t = state.Tasks[t.Ancestor]
			if t == nil {
				return
			}
			outcome := string(t.Status) + statusDetail(t)
			isRepeated := outcome == previous || (leader.WasDropped(t) && hasDropped[t.Agent])
			hasDropped[t.Agent] = hasDropped[t.Agent] || leader.WasDropped(t)
			if isRepeated {
				outcome = string(t.Status) + " in the same way"
			} else {
				previous = outcome
			}
			causes = append(causes, leader.Causef(v1.CausePreviousTask, "previous task %s%s %s", t.ID, hostSuffix(t), outcome))
		}
	})
	return causes
}

// explainStatus explains the status of an instance's newest task.
func explainStatus(j *fsm.Job, inst *fsm.Instance, t *fsm.Task, now time.Time) v1.Cause {
	status := StatusHeading(t.Status, t.Host) + statusDetail(t)
	restart := leader.Advise("job restart", t.Slot())
	code := v1.CauseStopping
	switch {
	case inst.Wanted == fsm.Stopped && j.Scheduled():
		return leader.Causef(v1.CauseStopped, "%s; the instance starts again with the next cron run", status)
	case inst.Wanted == fsm.Stopped && j.Cron != nil:
		return explainSchedule(j, v1.CauseStopped, status+"; ")
	case inst.Wanted == fsm.Stopped && j.Update != nil:
		return leader.Causef(v1.CauseStopped, "%s; the instance stays stopped unless the update starts it", status)
	case inst.Wanted == fsm.Stopped:
		return withCommand(leader.Causef(v1.CauseStopped, "%s; the instance stays stopped until it is restarted", status), restart)
	case inst.Wanted == fsm.Absent:
		return leader.Causef(v1.CauseNoHost, "%s; the job runs one instance per host, and there are fewer hosts now", status)
	case inst.Wanted == fsm.Done && t.Status == fsm.TaskFinished:
		return leader.Causef(v1.CauseComplete, "%s; the instance is complete", status)
	case inst.Wanted == fsm.Done && j.Cron != nil && t.FromBackup:
		return leader.Causef(v1.CauseNoResult, "%s; the result is unknown, and the run is not retried, because it may have finished before a backup was restored; if it has not, run %q",
			status, leader.Advise("cron start", j.Key))
	case inst.Wanted == fsm.Done && j.Cron != nil:
		return leader.Causef(v1.CauseNoRetries, "%s; no retries left (max_task_failures) in this cron run", status)
	case inst.Wanted == fsm.Done:
		return withCommand(leader.Causef(v1.CauseNoRetries, "%s; no retries left (max_task_failures), so the instance stays stopped until it is restarted", status), restart)
	case t.Status == fsm.TaskThrottled:
		return leader.Causef(v1.CauseThrottled, "%s; retrying in %v", status, max(0, t.Until.Sub(now)).Round(time.Second))
	case t.Status == fsm.TaskPending:
		return leader.Causef(v1.CausePending, "%s; waiting for an agent with enough capacity", status)
	case t.Status == fsm.TaskAssigned, t.Status == fsm.TaskStarting:
		code = v1.CauseStarting
	case t.Status == fsm.TaskPartitioned:
		code = v1.CauseUnreachable
	case t.Ready():
		code = v1.CauseReady
	case t.Status == fsm.TaskRunning:
		code = v1.CauseNotReady
	}
	return v1.Cause{Code: code, Message: status}
}

// StatusHeading returns how the cause that explains a status begins. host may be empty.
func StatusHeading(status fsm.Status, host string) string {
	if host == "" {
		return string(status)
	}
	return string(status) + " on " + host
}

// agentName returns the host name of an agent, or its ID if the name is unknown.
func agentName(state *fsm.State, id string) string {
	if a := state.Agents[id]; a != nil && a.Host != "" {
		return a.Host
	}
	return id
}

func hostSuffix(t *fsm.Task) string {
	if t.Host == "" {
		return ""
	}
	return " on " + t.Host
}

// isBeingFetched reports whether a task's executor is running but has not started its supervisor,
// which it does after fetching images and artifacts.
func isBeingFetched(t *fsm.Task) bool {
	return t.Status == fsm.TaskStarting && t.Health != nil && t.Health.Cause == health.CauseStarting
}

// isStarting reports whether a task, which may be nil, is wanted and has yet to run.
func isStarting(t *fsm.Task) bool { return t != nil && t.Ran.IsZero() && t.KillReason == "" }
