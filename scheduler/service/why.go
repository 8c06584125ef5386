package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/store"
)

// maxAncestors is the maximum number of earlier tasks reported for an instance.
const maxAncestors = 5

// Why explains the state of one instance of a job. With AllInstances, it explains those that are
// not healthy, or whose replacement is blocked. Only the leader knows the reasons.
func (s *Service) Why(ctx context.Context, p Principal, key core.Key, selected int) (v1.Why, error) {
	v, err := s.viewJob(p, key)
	if err := cmp.Or(err, s.node.RequireLeader()); err != nil {
		return v1.Why{}, err
	}
	if selected >= v.Size {
		return v1.Why{}, instanceNotFound(v.Job, selected)
	}
	held := map[string]string{}
	if s.config.Loop.Held != nil {
		held, err = s.config.Loop.Held(ctx, key)
		if err != nil {
			return v1.Why{}, s.node.classify(err)
		}
	}
	out := v1.Why{Job: string(key), Instances: []v1.WhyInstance{}, Rolling: v.rollout, RestartBudget: v.budget}
	out.RestartFailure = convertRestartFailure(v.RestartFailure)
	var elapsedAt time.Time
	if selected == AllInstances {
		out.Size, out.Health = v.Size, v.summary.Health
	} else {
		elapsedAt = time.Now()
	}
	restarts := restartCauses(v.budget, elapsedAt)
	s.store.View(func(state *core.State) { out.Missing = state.Uncovered(key) })
	vetoes := map[int]*v1.Vetoes{} // by revision, because tasks of the same revision have the same vetoes
	for i, t := range v.tasks {
		healthy := v.health[i].Ready && !v.health[i].CrashLoop && held[t.ID] == ""
		if selected != AllInstances && selected != i || selected == AllInstances && healthy {
			continue
		}
		explanation := explainInstance(s.store, v, i, held, restarts[i])
		if t != nil && t.Status == core.TaskPending && s.config.Loop.Vetoes != nil {
			waitsForVolume := held[t.ID] != "" && len(v.Configs[t.Revision].Job.Task.Storage) > 0 // other agents are irrelevant
			if vetoes[t.Revision] == nil && !waitsForVolume {
				vetoes[t.Revision], err = s.findVetoes(ctx, t, held[t.ID] != "")
				if err != nil {
					return v1.Why{}, err
				}
			}
			if !waitsForVolume {
				explanation.Vetoes = vetoes[t.Revision]
			}
			if mesos := s.node.MesosStatus(); mesos != "" && mesos != v1.Connected {
				explanation.Causes = append(explanation.Causes, "the scheduler is not connected to the Mesos master: "+mesos)
			}
		}
		out.Instances = append(out.Instances, explanation)
	}
	return redacted(p, key, out), nil
}

// explainInstance returns the causes of an instance's state. A failure that keeps the instance
// from being ready comes first. held is the result of Loop.Held, and restartCause the instance's
// entry of restartCauses.
func explainInstance(st *store.Store, v *jobView, i int, held map[string]string, restartCause string) v1.WhyInstance {
	inst, t, h := v.instances[i], v.tasks[i], &v.health[i]
	if t == nil {
		return v1.WhyInstance{Instance: i, Status: strings.ToUpper(string(inst.Wanted)), Since: v.Created, Causes: []string{explainNoTask(v.Job, i, inst)}}
	}
	causes := listCauses(st, inst, t)
	if reason := held[t.ID]; reason != "" && t.Status == core.TaskPending { // its last message announced the preemption
		causes[0] = string(t.Status) + ": " + reason
	} else if reason != "" {
		causes = slices.Insert(causes, 1, reason)
	}
	if c := v.Configs[t.Revision]; c != nil && isBeingFetched(t) && len(c.Job.Task.Artifacts) > 0 {
		causes = slices.Insert(causes, 1, "no process has started yet: downloading "+text.Count(len(c.Job.Task.Artifacts), "artifact"))
	}
	if v.Cron != nil && inst.Wanted != core.Runs {
		causes = append(causes, "cron schedule: "+describeSchedule(v.Job))
	}
	restarts := text.Count(h.Restarts, "restart")
	switch {
	case h.CrashLoop && t.Status == core.TaskThrottled: // its status reports the crash loop
		if h.LastFailure != nil {
			causes = slices.Insert(causes, 0, h.LastFailure.String())
		}
	case h.CrashLoop && h.LastFailure != nil:
		causes = slices.Insert(causes, 0, h.LastFailure.String(), "crash loop: "+restarts+" so far")
	case h.CrashLoop:
		causes = slices.Insert(causes, 1, "crash loop: "+restarts+" so far")
	case h.LastFailure != nil && failureIsCause(t, h.LastFailure):
		causes = slices.Insert(causes, 0, h.LastFailure.String())
	case h.LastFailure != nil:
		causes = append(causes, "last failure: "+h.LastFailure.String()+"; "+restarts+" so far")
	}
	st.View(func(state *core.State) {
		if cause := explainOldExecutor(state, t); cause != "" {
			causes = slices.Insert(causes, 0, cause)
		}
	})
	if restartCause != "" {
		causes = slices.Insert(causes, 0, restartCause)
	}
	return v1.WhyInstance{Instance: i, Status: string(t.Status), Since: t.Since(), Causes: causes, CrashLoop: h.CrashLoop}
}

// failureIsCause reports whether an instance's last failure explains why its newest task is
// not ready, as opposed to one from which it has recovered.
func failureIsCause(t *core.Task, f *v1.ProcessFailure) bool {
	switch {
	case t.Ready(), t.KillReason != "":
		return false
	case f.Task != t.ID:
		return f.Task == t.Ancestor && t.Ran.IsZero()
	case t.Status == core.TaskRunning || t.Status == core.TaskStarting:
		return !t.Health.Stopping && slices.Contains(strings.Fields(t.Health.Reason), f.Process)
	}
	return t.Status == core.TaskFailed
}

// explainNoTask explains an instance that has never had a task, or whose tasks have expired.
func explainNoTask(j *core.Job, instance int, inst *core.Instance) string {
	u := j.Update
	switch {
	case inst.Wanted == core.Scheduled:
		return "has not run yet; cron schedule: " + describeSchedule(j)
	case u != nil && !u.IsRollingBack() && instance < u.To && slices.Contains(u.Order[u.Next:], instance):
		return fmt.Sprintf("not started yet: waiting for the update to revision %d (%s)", u.Revision, u.Status)
	case inst.Wanted == core.Absent:
		return "not running: the job has more instances than hosts"
	case j.Cron != nil:
		return "not running; cron schedule: " + describeSchedule(j)
	}
	return fmt.Sprintf(`not running (%s); run "dewar job restart %s/%d" to start it`, inst.Wanted, j.Key, instance)
}

// findVetoes asks the leader why a pending task fits on no agent.
func (s *Service) findVetoes(ctx context.Context, t *core.Task, preemptionSuspended bool) (*v1.Vetoes, error) {
	placeVetoes, err := s.config.Loop.Vetoes(ctx, t)
	if err != nil {
		return nil, s.node.classify(err)
	}
	vetoes := convertVetoes(placeVetoes)
	if preemptionSuspended {
		vetoes.PreemptionSuspended = true
		return vetoes, nil
	}
	s.store.View(func(state *core.State) {
		if j := state.Jobs[t.Job]; j != nil && j.Configs[t.Revision] != nil {
			vetoes.Yield, vetoes.Spared = state.CountPreemptible(t, time.Now())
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

// listCauses explains the state of an instance: first its current task, then how its ancestors
// terminated.
func listCauses(st *store.Store, inst *core.Instance, t *core.Task) []string {
	causes := []string{describeStatus(inst, t, time.Now())}
	st.View(func(state *core.State) {
		if inst.Avoid != "" {
			causes = append(causes, "avoiding agent "+agentName(state, inst.Avoid)+", where the previous task terminated")
		}
		previous := ""
		for range maxAncestors {
			t = state.Tasks[t.Ancestor]
			if t == nil {
				return
			}
			outcome := string(t.Status) + statusDetail(t)
			if outcome == previous {
				outcome = string(t.Status) + " in the same way"
			} else {
				previous = outcome
			}
			causes = append(causes, fmt.Sprintf("previous task %s%s %s", t.ID, hostSuffix(t), outcome))
		}
	})
	return causes
}

func describeStatus(inst *core.Instance, t *core.Task, now time.Time) string {
	status := fmt.Sprintf("%s%s%s", t.Status, hostSuffix(t), statusDetail(t))
	switch {
	case inst.Wanted == core.Stopped:
		return status + "; the instance stays stopped until it is restarted"
	case inst.Wanted == core.Absent:
		return status + "; the job runs one instance per host, and there are fewer hosts now"
	case inst.Wanted == core.Done && t.Status == core.TaskFinished:
		return status + "; the instance is complete"
	case inst.Wanted == core.Done:
		return status + "; no retries left (max_task_failures), so the instance stays stopped until it is restarted"
	case t.Status == core.TaskThrottled:
		return fmt.Sprintf("%s; retrying in %v", status, max(0, t.Until.Sub(now)).Round(time.Second))
	case t.Status == core.TaskPending:
		return status + "; waiting for an agent with enough capacity"
	}
	return status
}

// agentName returns the host name of an agent, or its ID if the name is unknown.
func agentName(state *core.State, id string) string {
	if a := state.Agents[id]; a != nil && a.Host != "" {
		return a.Host
	}
	return id
}

func hostSuffix(t *core.Task) string {
	if t.Host == "" {
		return ""
	}
	return " on " + t.Host
}

// isBeingFetched reports whether a task's executor is running but has not started its supervisor,
// which it does after fetching images and artifacts.
func isBeingFetched(t *core.Task) bool {
	return t.Status == core.TaskStarting && t.Health != nil && t.Health.Reason == health.ReasonStarting
}
