package cluster

import (
	"errors"
	"slices"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// explains reports whether job why has one of the codes for an instance, or for any if instance is -1.
func (j *job) explains(instance int, codes ...string) bool {
	return j.why != nil && slices.ContainsFunc(j.why.Instances, func(w v1.WhyInstance) bool {
		return (instance < 0 || w.Instance == instance) && slices.ContainsFunc(w.Details, func(c v1.Cause) bool { return slices.Contains(codes, c.Code) })
	})
}

func (j *job) explainsJob(code string) bool {
	return j.why != nil && slices.ContainsFunc(j.why.Details, func(c v1.Cause) bool { return c.Code == code })
}

// checkWhy checks that job why explains each instance that is not ready, and that its causes are true.
func (h *history) checkWhy(j *job) {
	if j.why == nil {
		return
	}
	paused := j.isUpdating() && j.update.Status != v1.UpdateRollingForward && j.update.Status != v1.UpdateRollingBack
	if j.explainsJob(v1.CauseUpdatePaused) != paused || j.explainsJob(v1.CauseUpdating) != (j.isUpdating() && !paused) {
		h.suspect(deliveryTime, "job why and update list disagree about %s", j.Key)
	}
	for _, inst := range j.Each {
		if !inst.Health.Ready && !slices.ContainsFunc(j.why.Instances, func(w v1.WhyInstance) bool { return w.Instance == inst.Instance && len(w.Details) > 0 }) {
			h.suspect(deliveryTime, "job why omits %s/%d, which is not ready", j.Key, inst.Instance)
		}
	}
	for _, w := range j.why.Instances {
		if w.Instance >= len(j.Each) || j.Each[w.Instance].Task == nil {
			continue
		}
		t := j.Each[w.Instance].Task
		c := h.config(j, t.Revision)
		for _, cause := range w.Details {
			if strings.Contains(cause.Message, "--abandon") && cause.Code != v1.CauseVolumeHostLost && cause.Code != v1.CauseVolumeLost {
				h.failf("job why advises abandoning a volume that is not lost: %s", cause.Message)
			}
			if !h.isTrue(cause.Code, j, t, c) {
				h.suspect(h.lossTime(), "job why gives the false cause %s for %s", cause.Code, t.ID)
			}
		}
		if waiting := h.find(t.ID); waiting != nil && waiting.isAlive() && waiting.holder() != nil && h.isSteady(waiting.Host, 0) && h.stops[t.ID] == nil {
			if id := waiting.holder().ID; !slices.ContainsFunc(w.Causes, func(cause string) bool { return strings.Contains(cause, id) }) {
				h.suspect(deliveryTime, "job why does not say that %s waits for %s", t.ID, id)
			}
		}
		if w.Vetoes == nil {
			continue
		}
		for _, veto := range w.Vetoes.Reasons {
			if hosts := h.countVetoed(veto.Code, j, t, c); hosts < veto.Agents {
				h.suspect(h.lossTime(), "job why gives the veto %s for %s on %d agents, but it is true for %d: %s", veto.Code, t.ID, veto.Agents, hosts, veto.Reason)
			}
		}
	}
}

// isTrue reports whether a cause fits the newest task of an instance.
func (h *history) isTrue(code string, j *job, newest *v1.Task, c *task.Job) bool {
	t := h.find(newest.ID)
	home, _ := h.home(j.Key, newest.Instance, c)
	if len(c.Task.Storage) == 0 && j.isUpdating() { // the update may be waiting to give the instance its volume back
		if i := slices.IndexFunc(h.volumes, func(v v1.Volume) bool { return v.Job == j.Key && v.Instance == newest.Instance }); i >= 0 {
			home = h.Host(h.volumes[i].Host)
		}
	}
	if t != nil && !h.isSteady(t.Host, 0) { // the scheduler cannot know
		return true
	}
	failed := slices.ContainsFunc(h.launched(j.Key, newest.Instance), func(t *Task) bool {
		return t.health().LastFailure.Value().Process != "" || (!t.isAlive() && t.latest.GetState() != mesos.TASK_KILLED)
	})
	switch code {
	case v1.CauseReady:
		return t != nil && t.level() == ready
	case v1.CauseNotReady:
		return t != nil && t.isAlive() && t.level() != ready
	case v1.CauseStarting:
		return !h.isSteady(h.Host(newest.Host), 0) || (t != nil && t.isAlive() && t.level() == down)
	case v1.CauseUnreachable:
		return t == nil || !t.isAlive() || h.restored
	case v1.CauseStopping:
		return t == nil || !t.isAlive() || t.health().Stopping
	case v1.CauseComplete:
		return t != nil && t.latest.GetState() == mesos.TASK_FINISHED
	case v1.CauseProcessFailed, v1.CauseCrashLoop, v1.CauseNoRetries, v1.CauseThrottled:
		return failed
	case v1.CauseCoordinator:
		return h.coordinator.denies
	case v1.CauseSLAPolicy:
		policy := h.policyConfig(j).SLA
		return j.Health.Ready < len(j.wanted()) || !h.allSteady(0) || (policy != nil && (policy.Count >= len(j.wanted()) || policy.Duration > 0))
	case v1.CauseUnknownInstances:
		return h.incidents+len(h.takedowns) > 0 && !h.allReady(j)
	case v1.CauseHostsLost:
		return j.isUpdating() && h.mayBlameRevision(j)
	case v1.CauseDropped:
		return h.find(newest.Ancestor).wasDropped()
	case v1.CauseHeld:
		return j.isUpdating() && h.mayHaveLackedRoom(j, newest.Instance)
	case v1.CauseUnproven:
		return j.isUpdating() && len(j.update.Failures) > 0
	case v1.CauseUpdatedDown: // a task counts only after it has served for ten seconds
		return j.isUpdating() && slices.ContainsFunc(h.tasks, func(t *Task) bool {
			worst, _ := t.actualRange(time.Now(), 10*time.Second+reportDelay)
			return t.Job == j.Key && version(&t.Spec) == version(&h.config(j, j.update.Revision).Task) && worst < ready
		})
	case v1.CauseUpdateFirst:
		return j.isUpdating() || j.explainsJob(v1.CauseRestarting)
	case v1.CauseOverlap:
		tasks := h.alive(j.Key, newest.Instance)
		return len(tasks) > 1 || (len(tasks) == 1 && tasks[0] != t) || j.isUpdating() || h.mayBeOnWatch(j, t)
	case v1.CauseBudgetWaiting:
		return slices.ContainsFunc(h.alive(j.Key, newest.Instance), func(t *Task) bool { return t.health().Restart.Value().Waiting() })
	case v1.CauseBudgetHeld:
		return t == nil || t.level() == down || len(h.alive(j.Key, newest.Instance)) > 1
	case v1.CausePreemptionSuspended: // there is no other framework
		return slices.ContainsFunc(h.volumes, func(v v1.Volume) bool { return h.keptFor[v.Host] != "" })
	case v1.CauseDisconnected, v1.CauseOldExecutor, v1.CauseDownloading, v1.CauseVolumeOwner:
		return false // no history has their conditions
	case v1.CausePending:
		return t == nil || !t.isAlive() || h.restored
	case v1.CauseStopped, v1.CauseNoHost, v1.CauseNotStarted:
		return t == nil || !t.isAlive() || t.health().Stopping
	case v1.CauseLastFailure:
		return failed
	case v1.CausePreviousTask, v1.CauseAvoidingAgent:
		return newest.Ancestor != "" || len(h.launched(j.Key, newest.Instance)) > 0
	case v1.CauseCronSchedule:
		return h.config(j, j.Revision).CronSchedule != ""
	case v1.CauseUnconfirmed:
		return t == nil || !t.isAlive() || slices.ContainsFunc(h.active, func(other v1.Task) bool { // an overlap has two
			task := h.find(other.ID)
			return other.Job == j.Key && other.Instance == newest.Instance && task != nil && (!task.isAlive() || !h.isSteady(task.Host, 0))
		})
	case v1.CauseQuotaHint: // it makes no claim
		return true
	case v1.CauseRescheduling, v1.CauseNotRescheduled:
		return failed && h.policyConfig(j).RescheduleAfter > 0
	case v1.CauseReserving:
		return j.isUpdating()
	case v1.CauseVolumeCreating, v1.CauseMesosOperation:
		return !h.isSteady(home, 0)
	case v1.CauseVolumeAmbiguous:
		return h.restored || len(h.removedVolumes) > 0
	case v1.CauseVolumeLost:
		if home != nil && h.hasVanished(j.Key, newest.Instance) {
			return true
		}
		return home != nil && slices.ContainsFunc(h.volumes, func(v v1.Volume) bool {
			return v.Job == j.Key && v.Instance == newest.Instance && !slices.Contains(volumeIDs(h.Host(v.Host).reserved), v.ID)
		})
	case v1.CauseVolumeUnconfirmed, v1.CauseVolumeRestored, v1.CauseNoResult:
		return h.restored
	case v1.CauseVolumeHostDrained:
		return home != nil && !h.drains[home.Name].At.IsZero()
	case v1.CauseVolumeHostLost:
		return home != nil && !h.isSteady(home, 0)
	case v1.CauseVolumeHostFull:
		return home != nil && (!h.hasRoom(home, j, newest.Instance, c, (*Task).isAlive) || len(h.preemptions) > 0 || h.isVacated(home))
	case v1.CauseVolumeNotOffered:
		return home == nil || !h.isSteady(home, 0) || len(h.alive(j.Key, newest.Instance)) > 0 || h.restored
	}
	h.failf("no check for the cause %s; add one to isTrue", code)
	return false
}

// mayBeOnWatch reports whether a task, which may be nil, has never been ready for a whole watch period.
func (h *history) mayBeOnWatch(j *job, t *Task) bool {
	if t == nil {
		return true
	}
	var watch time.Duration
	for _, r := range j.revisions {
		watch = max(watch, time.Duration(updateConfig(h.config(j, r.Revision)).Watch))
	}
	since := h.belief(t, time.Now()).readySince
	return since.IsZero() || time.Since(since) <= watch
}

// countVetoed returns the number of hosts on which a veto can be true.
func (h *history) countVetoed(code string, j *job, t *v1.Task, c *task.Job) (hosts int) {
	for _, host := range h.Hosts {
		_, drained := h.drains[host.Name]
		switch code {
		case v1.VetoResources, v1.VetoFixedPort, v1.VetoLimit, v1.VetoConstraint:
			kept := code == v1.VetoResources && (h.isVacated(host) || h.keptFor[host.Name] != "")
			if kept || !h.isSteady(host, 0) || slices.Contains(slices.Concat(h.lacks(host, "", 0, c, (*Task).isAlive), h.violates(host, j, c)), code) {
				hosts++
			}
		case v1.VetoExcluded:
			if drained || h.mayShun(j, host) || !h.isSteady(host, 0) {
				hosts++
			}
		case v1.VetoReservation:
			if !h.isSteady(host, 0) || len(host.reserved) > 0 {
				hosts++
			}
		case v1.VetoNoOffer: // checkPending limits how long that lasts
			hosts++
		}
	}
	return hosts
}

// followAdvice runs the commands of the first cause in job why that has any, and checks that they
// remove the cause. The other checks then expect the instance to start, with the promised data. It returns
// an error if it cannot follow any advice.
func (h *history) followAdvice(key string) error {
	type advice struct {
		instance int
		v1.Cause
	}
	list := func() (all []advice) {
		var why v1.Why
		h.get("/v1/jobs/"+key+"/why", &why)
		for _, w := range append([]v1.WhyInstance{{Instance: -1, Details: why.Details}}, why.Instances...) {
			for _, cause := range w.Details {
				if len(cause.Commands) > 0 {
					all = append(all, advice{w.Instance, cause})
				}
			}
		}
		return all
	}
	all := list()
	if len(all) == 0 {
		return errors.New("job why advises no command")
	}
	if !h.isSettled() {
		return errors.New("the scheduler may still be recovering from a fault")
	}
	given, start := all[0], time.Now()
	for _, command := range given.Commands {
		command = strings.TrimPrefix(command, "dewar ")
		if strings.HasPrefix(command, "volume rm") {
			command += " --yes"
		}
		err := h.runCommand(command)
		if err != nil && strings.Contains(h.output, "quota") { // the command names the next obstacle
			return err
		}
		if err != nil {
			h.failf("the advice for %s is rejected: %s: %v", given.Code, command, err)
		}
	}
	h.wait(5 * time.Second)
	isNew := func(s v1.UpdateStep) bool { return !s.At.Before(start) }
	if given.Code == v1.CauseUpdatePaused && slices.ContainsFunc(h.jobs[key].update.Steps, isNew) {
		return nil // it may pause again, because a batch has ended in the meantime
	}
	if slices.ContainsFunc(list(), func(a advice) bool {
		return a.instance == given.instance && a.Code == given.Code && a.Message == given.Message
	}) {
		h.failf("the advice for %s has no effect: %s", given.Code, given.Message)
	}
	return nil
}
