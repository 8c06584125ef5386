package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// checkPlacement checks that no task waits while a host has room for it, and that jobs spread.
func (h *history) checkPlacement() {
	for _, t := range h.active {
		j := h.jobs[t.Job]
		c := h.config(j, t.Revision)
		switch t.Status {
		case v1.TaskPending:
			h.checkPending(j, t, c)
			h.checkCompetitors(j, t, c)
		case v1.TaskThrottled:
			h.suspect(6*time.Minute, "%s stays THROTTLED", t.ID)
			if len(slices.DeleteFunc(h.launched(t.Job, t.Instance), (*Task).diedWithHost)) < 2 {
				h.failf("%s is THROTTLED, although its instance has not exited twice", t.ID)
			}
		case v1.TaskRunning:
			if t.Host == "" || t.Ports["http"] == 0 {
				h.suspect(30*time.Second, "%s runs without a host or ports", t.ID)
			}
		}
		if t.Host != "" && t.Ancestor == "" && time.Since(t.Since) < stepInterval {
			h.checkSpread(j, t, c)
		}
	}
}

func (h *history) checkPending(j *job, t v1.Task, c *task.Job) {
	if h.restored && len(c.Task.Storage) > 0 && j.explains(t.Instance, v1.CauseVolumeUnconfirmed) {
		return
	}
	if j.explains(t.Instance, v1.CauseVolumeLost) { // checkWhy checks that
		h.checkReturn(j, t)
		return
	}
	yields := slices.ContainsFunc(h.active, func(other v1.Task) bool { // it is placed after the instances in flight (leader/update_skips.go)
		waits := other.Status == v1.TaskPending || other.Status == v1.TaskThrottled
		inFlight := (j.isUpdating() && !other.Since.Before(j.update.Steps[0].At)) || j.explainsJob(v1.CauseRestarting)
		return other.Job == j.Key && other.ID != t.ID && waits && inFlight
	})
	if (yields && j.explains(t.Instance, v1.CauseUpdateFirst)) || j.explains(t.Instance, v1.CauseHostsLost) { // checkWhy checks the latter
		return
	}
	// A task never preempts to avoid a host (leader/avoided.go).
	avoidsFreeHost := slices.ContainsFunc(h.Hosts, func(host *Host) bool {
		return h.mayShun(j, host) && h.hasRoom(host, j, t.Instance, c, (*Task).isAlive)
	})
	for _, host := range h.Hosts {
		kept := slices.ContainsFunc(h.active, func(other v1.Task) bool {
			mayPreempt := other.Job != t.Job && other.Status == v1.TaskPending && len(h.config(h.jobs[other.Job], other.Revision).Task.Storage) == 0
			return mayPreempt && h.keptFor[host.Name] == other.Job
		})
		stays := func(other *Task) bool {
			yields := h.status[other.ID] == v1.TaskKilling && len(other.Volumes) == 0 && other.Job != j.Key && other.info.Labels.Labels[0].GetValue() == "preemptible"
			if owner := h.jobs[other.Job]; yields && owner != nil && owner.isUpdating() { // it may add or remove storage
				yields = len(h.config(owner, owner.Revision).Task.Storage)+len(h.config(owner, owner.update.Revision).Task.Storage) == 0
			}
			return other.isAlive() && !yields
		}
		switch {
		case kept || h.isVacated(host) || h.mayShun(j, host):
		case h.hasRoom(host, j, t.Instance, c, (*Task).isAlive):
			h.suspect(100*time.Second, "%s is PENDING although %s has room for it", t.ID, host.Name) // reschedule_after excludes a host for a minute
		case avoidsFreeHost:
		case c.Tier == task.Preferred && len(c.Task.Storage) == 0 && h.hasRoom(host, j, t.Instance, c, stays) && !slices.Contains(h.lacks(host, j.Key, t.Instance, c, (*Task).isAlive), v1.VetoFixedPort):
			h.suspect(5*time.Minute, "the preferred task %s waits for preemptible tasks on %s to stop", t.ID, host.Name)
		case len(h.preemptions)+len(h.volumes)+len(c.Task.Storage)+len(c.Task.Ports) == 0 && !h.restored && !j.isUpdating() && h.hasRoom(host, j, t.Instance, c, h.resists(c)):
			h.suspect(3*time.Minute, "%s does not preempt the less important tasks on %s", t.ID, host.Name)
		}
	}
	if host := h.Host(h.preemptions[t.ID]); h.isSteady(host, time.Since(t.Since)) && h.drainChanged[host.Name].IsZero() && t.Since.After(h.unsettledUntil) {
		stopping := func(other *Task) bool { return other.Host == host && other.isAlive() && h.stops[other.ID] != nil }
		sibling := func(other *Task) bool { return other.Job == j.Key && other.Launched.After(t.Since) }
		if !slices.ContainsFunc(h.tasks, stopping) && !slices.ContainsFunc(h.tasks, sibling) && len(h.violates(host, j, c)) == 0 && !h.victimHasStorage(host) {
			h.suspect(25*time.Second, "%s has not got the room that its preemption freed on %s", t.ID, host.Name)
		}
	}
}

// resists returns a function that reports whether a task may be safe from preemption by a job.
func (h *history) resists(c *task.Job) func(*Task) bool {
	return func(t *Task) bool {
		owner := h.jobs[t.Job]
		if owner == nil || len(owner.revisions) > 1 || h.status[t.ID] != v1.TaskRunning {
			return t.isAlive()
		}
		victim := h.policyConfig(owner)
		return t.isAlive() && (victim.SLA != nil || h.mayOverlap(owner) || !outranks(c, victim))
	}
}

func outranks(c, other *task.Job) bool {
	if c.Tier != other.Tier {
		return c.Tier == task.Preferred
	}
	return c.Priority > other.Priority
}

// victimHasStorage reports whether an update has given storage back to an instance that was preempted on
// a host, even if it was then rolled back. The instance keeps the reservation that its task used.
func (h *history) victimHasStorage(host *Host) bool {
	for _, s := range h.stops {
		if s.preempted.IsZero() || s.task.Host != host.Name {
			continue
		}
		owner := h.jobs[s.task.Job]
		updated := owner != nil && owner.update != nil && owner.update.Steps[0].At.After(s.preempted)
		wasAttached := func(v v1.Volume) bool {
			return v.Job == s.task.Job && v.Instance == s.task.Instance && v.Host == host.Name && (v.State == v1.VolumeAttached || updated)
		}
		if slices.ContainsFunc(h.volumes, wasAttached) {
			return true
		}
	}
	return false
}

// checkSpread checks the first task of an instance while nothing gives the scheduler a reason to avoid
// a host.
func (h *history) checkSpread(j *job, t v1.Task, c *task.Job) {
	eventful := len(h.hostChanged)+len(h.drainChanged)+len(h.stops) > 0 || !h.unsettledUntil.IsZero()
	eventful = eventful || slices.ContainsFunc(h.tasks, func(other *Task) bool { return !other.isAlive() })
	if eventful || c.Placement != task.Spread || len(c.Constraints) > 0 || len(h.volumes) > 0 {
		return
	}
	siblings := map[string]int{}
	for _, other := range h.active {
		if other.Job == j.Key {
			siblings[other.Host]++
		}
	}
	for _, host := range h.Hosts {
		if siblings[t.Host] > 1 && siblings[host.Name] == 0 && siblings[""] == 0 && j.Revision == 1 && j.update == nil && h.hasRoom(host, j, t.Instance, c, (*Task).isAlive) {
			h.failf("%s shares %s with a sibling, although %s has room and none", t.ID, t.Host, host.Name)
		}
	}
}

// checkProgress checks that launches are bounded, and that an update or a restart ends or names what it
// waits for.
func (h *history) checkProgress(j *job) {
	for _, i := range j.wanted() {
		h.checkDrops(j, i)
		const period, maxLaunches = 2 * time.Minute, 10
		since := later(h.lastLine, h.duplicatesUntil) // a duplicated launch is reported as dropped, and retried at once
		recent := slices.DeleteFunc(h.launched(j.Key, i), func(t *Task) bool { return time.Since(t.Launched) > period || t.Launched.Before(since) })
		recent = slices.DeleteFunc(recent, func(t *Task) bool { return t.defect == NoSandbox })
		const maxChecks = 13 // for a volume that has vanished, one every ten seconds
		if started := slices.DeleteFunc(slices.Clone(recent), func(t *Task) bool { return t.rejected }); len(started) > maxLaunches || len(recent)-len(started) > maxChecks {
			h.failf("%s/%d was launched more than %d times in %v", j.Key, i, maxLaunches, period)
		}
	}
	waits := j.explains(-1, v1.CauseCoordinator, v1.CauseUnreachable) || !j.Service
	if j.Rolling == "" || waits || (j.isUpdating() && j.update.Status != v1.UpdateRollingForward && j.update.Status != v1.UpdateRollingBack) {
		return
	}
	c := h.policyConfig(j)
	settings, duration := updateConfig(c), time.Duration(0)
	if j.isUpdating() {
		settings = updateConfig(h.config(j, j.update.Revision))
	}
	if c.SLA != nil {
		duration = time.Duration(c.SLA.Duration)
	}
	const stopAndBackoff = 15 * time.Minute
	attempt := time.Duration(settings.StartTimeout+settings.Watch) + duration
	limit := stopAndBackoff + time.Duration(settings.MaxPerInstanceFailures+2)*attempt
	since := h.lastLine.UTC().Format(time.TimeOnly) // a user or a fault may cause another stop
	reports := 0
	for _, i := range j.wanted() {
		for _, t := range h.launched(j.Key, i) {
			reports += len(t.reports)
		}
	}
	if h.allReady(j) && len(h.volumes)+len(c.Task.Storage) == 0 && !c.Everywhere {
		h.suspect(time.Duration(settings.Watch)+duration+deliveryTime, "%s waits since %s and report %d, although all instances are ready: %s", j.Key, since, reports, j.Rolling)
	}
	stopping := slices.ContainsFunc(h.active, func(t v1.Task) bool { return t.Job == j.Key && t.Status == v1.TaskKilling })
	if !j.isUpdating() && !stopping && j.explainsJob(v1.CauseRestarting) { // for a replacement, and then for the policy
		wait := 2*attempt + deliveryTime
		if h.lacksKnownInstances(j) { // it waits 3 minutes longer than start_timeout (leader/unknown.go)
			wait += 3 * time.Minute
		}
		h.suspect(wait, "the restart of %s neither continues nor ends since %s and launch %d", j.Key, since, len(h.tasks))
	}
	if j.isUpdating() {
		h.suspect(limit, "the update of %s makes no progress since %s: %s, step %d, %d failed", j.Key, since, j.Rolling, len(j.update.Steps), j.update.Failed)
	} else if !c.Everywhere || !strings.HasPrefix(j.Rolling, "adding") {
		h.suspect(limit, "the restart of %s makes no progress since %s: %s", j.Key, since, j.Rolling)
	}
}

// keepsOldVersion reports whether an update of selected instances leaves an instance with another version.
// "The update waits if no other instance can try the revision" (deployments.md).
func (h *history) keepsOldVersion(j *job, instance int) bool {
	in := h.intents[j.Key]
	if in == nil || in.update == nil || in.update.selects(instance) {
		return false
	}
	return !slices.ContainsFunc(h.alive(j.Key, instance), in.update.isTarget)
}

// checkUpdateResult checks an update that has got a new status.
func (h *history) checkUpdateResult(j *job, status string, at time.Time) {
	u := j.update
	if u == nil || u.Status != status {
		return
	}
	target := h.config(j, u.Revision)
	for _, f := range u.Failures {
		t := h.find(f.Task)
		period, stranded := h.strandedFor(j.Key, f.Instance, h.policyConfig(j))
		othersTry := j.rolledBack() && f.At.After(u.Steps[len(u.Steps)-2].At) && status == v1.UpdateFailed || status == v1.UpdateRollingBack && slices.ContainsFunc(j.wanted(), func(i int) bool {
			_, stranded := h.strandedFor(j.Key, i, target)
			hasHost := len(h.alive(j.Key, i)) > 0 || slices.ContainsFunc(h.Hosts, func(host *Host) bool { return h.hasRoom(host, j, i, target, (*Task).isAlive) })
			home, _ := h.home(j.Key, i, target)
			isOffered := home == nil || h.isSteady(home, deliveryTime) // the scheduler cannot use a host in the instant of its return
			return !stranded && hasHost && isOffered && !h.keepsOldVersion(j, i) && i < target.Instances && len(target.Task.Storage) > 0
		})
		drained := slices.ContainsFunc(h.volumes, func(v v1.Volume) bool {
			return v.Job == j.Key && v.Instance == f.Instance && !h.drains[v.Host].At.IsZero()
		})
		// If too many instances are unknown, the update waits instead of skipping them (leader/unknown.go).
		mayWait := h.lacksKnownInstances(j)
		if drained { // that gives up the tasks there, but a revision without storage may have run elsewhere
			mayWait = mayWait && slices.ContainsFunc(h.launched(j.Key, f.Instance), h.isUnknown)
		}
		mustSkip := (drained || period > 3*time.Minute) && !mayWait
		if f.At.Equal(at) && t == nil && stranded && othersTry && mustSkip && at.Sub(h.unsettledUntil) > time.Minute {
			h.failf("the update of %s is %s because of instance %d, which cannot run", j.Key, status, f.Instance)
		}
	}
	switch {
	case status == v1.UpdateRolledForward && u.Failed == 0: // checkUpdateSuccess judges the failures
		h.checkRolledForward(j, target, at)
	case status == v1.UpdateRolledBack, status == v1.UpdateFailed && j.rolledBack():
		for _, t := range h.active {
			if t.Job != j.Key || t.Revision != u.Revision || t.Status == v1.TaskKilling || t.Revision == j.Revision {
				continue
			}
			overlaps := updateConfig(target).Overlap && slices.Contains(u.Skipped, t.Instance) // its replacement cannot run
			serves := slices.ContainsFunc(h.active, func(other v1.Task) bool {                 // t, or the one that it replaces in a drain
				task := h.find(other.ID)
				same := other.Job == t.Job && other.Instance == t.Instance && other.Revision == t.Revision
				return same && task != nil && h.belief(task, at).best > down
			})
			policy, task := h.policyConfig(j).SLA, h.find(t.ID)
			if policy != nil && (policy.Count > 0 || policy.Percentage > 0) && task != nil { // it has 30 seconds to recover
				serves = serves || task.reached(degraded, at.Add(-31*time.Second))
			}
			serves = serves || slices.ContainsFunc(h.launched(j.Key, t.Instance), func(other *Task) bool { // it may, so it is left like one that does
				return !takesDownHost(other) && (h.isUnknown(other) || !h.lost[other.ID].IsZero())
			})
			serves = serves || (!blamesRevision(u) && h.lostLaunch(j, t.Instance))
			if status == v1.UpdateRolledBack && u.Failed == 0 && !overlaps {
				h.failf("%s has the revision that was rolled back", t.ID)
			} else if !serves {
				h.failf("%s does not serve, and a failed rollback has left it with the new revision", t.ID)
			}
		}
	}
}

// checkRolledForward checks that a revision is complete only if its tasks have worked.
func (h *history) checkRolledForward(j *job, target *task.Job, at time.Time) {
	i := slices.IndexFunc(j.revisions, func(r v1.Revision) bool { return r.Revision == j.update.Revision })
	if r := j.revisions[i]; !r.Complete || r.Result != v1.UpdateRolledForward {
		return
	}
	since := j.update.Steps[0].At
	if len(j.update.Skipped) > 0 { // it may have had no task to try
		since = time.Time{}
	}
	worked := slices.ContainsFunc(h.tasks, func(t *Task) bool {
		return t.Job == j.Key && version(&t.Spec) == version(&target.Task) && (t.reached(degraded, since) || h.belief(t, at).best > down)
	})
	if !worked {
		h.failf("revision %d of %s is complete, although none of its tasks has served", j.update.Revision, j.Key)
	}
}

// checkWaitedForUpdate checks a successful "job update --wait".
func (h *history) checkWaitedForUpdate(key string, start time.Time) {
	h.handleEvents()
	j := h.jobs[key]
	h.mu.Lock()
	defer h.mu.Unlock()
	if j == nil || !j.Service || j.update == nil || j.update.Status != v1.UpdateRolledForward || j.update.Failed > 0 {
		return
	}
	if onlyRemoves := j.update.Removed > 0 && j.update.Removed == j.update.Touched; onlyRemoves {
		return
	}
	if !slices.ContainsFunc(h.tasks, func(t *Task) bool {
		kept := t.Launched.Before(start) && version(&t.Spec) == version(&h.config(j, j.update.Revision).Task)
		return t.Job == key && (kept || t.reached(degraded, start) || h.belief(t, start).best > down)
	}) {
		h.failf("job update --wait succeeded, although no instance of %s has served", key)
	}
}

// checkHealing checks that a hung process is restarted unless other instances use up the restart budget,
// and that a shared dependency is blamed only if most instances fail.
func (h *history) checkHealing(j *job) {
	var hung []*Task
	recovering := 0
	for _, i := range j.wanted() {
		recovered := false
		for _, t := range h.alive(j.Key, i) {
			if t.executor == nil { // it is about to be dropped
				continue
			}
			if p := t.executor.processes["web"]; p != nil && p.isHung() && len(t.Spec.Processes[0].Checks) > 0 && h.stops[t.ID] == nil {
				hung = append(hung, t)
			}
			request := t.health().Restart.Value()
			recovered = recovered || (t.Host.isReachable() && t.ID == j.Each[i].Task.ID && (t.level() > down || request.Waiting()))
		}
		_, stranded := h.strandedFor(j.Key, i, h.policyConfig(j))
		if !recovered && !(stranded && j.Each[i].Task != nil && j.Each[i].Task.Status == v1.TaskPending) {
			recovering++
		}
	}
	for _, t := range hung {
		if h.isSteady(t.Host, 0) && (j.RestartBudget == nil || recovering < j.RestartBudget.MaxUnavailable) {
			h.suspect(3*time.Minute, "run %d of %s hangs and is not restarted", t.executor.processes["web"].id.Run, t)
		}
	}
	if b := j.RestartBudget; b != nil && b.SharedCause != "" && 2*len(hung) <= len(j.wanted()) && h.allSteady(0) {
		h.suspect(time.Minute, "%s: %q, but %d fail", j.Key, b.SharedCause, len(hung))
	}
}

// checkBudget checks that no more instances restart than the restart budget allows.
func (h *history) checkBudget(j *job) {
	for _, r := range j.revisions {
		limit := maxInstances
		if b := h.config(j, r.Revision).RestartBudget; b != nil {
			limit = b.MaxUnavailable.Value
			if b.MaxUnavailable.Percent {
				limit = max(1, limit*max(j.wantedBefore, len(j.wanted()))/100)
			}
		}
		j.maxBudget = max(j.maxBudget, limit)
	}
	holders := 0
	for _, i := range j.wanted() {
		holds := slices.ContainsFunc(h.running(j.Key, i), func(t *Task) bool {
			if t.health().Restart.Value().State != health.RestartGranted || h.stops[t.ID] != nil {
				return false
			}
			// It holds the budget until the host of its volume is drained or away, or until an update
			// replaces the task (UsedGrant in package fsm, mayBlockBudget in leader). A backup lacks later grants.
			released := t.ID != j.Each[i].Task.ID || (len(t.Volumes) > 0 && !h.drainChanged[t.Host.Name].IsZero())
			return !released && h.isSteady(t.Host, time.Since(t.Launched)) && t.Launched.After(h.forgotAt)
		})
		if holds {
			holders++
		}
	}
	if holders > j.maxBudget {
		h.failf("%d instances of %s use a restart budget of %d", holders, j.Key, j.maxBudget)
	}
}

// checkListing checks that instances that wait for the restart budget are listed only if fewer than half
// of the instances would remain without them.
func (h *history) checkListing(j *job) {
	var waiting []*Task
	others := 0
	for _, inst := range j.Each {
		tasks := h.running(j.Key, inst.Instance)
		if len(tasks) != 1 || inst.Older != nil {
			return
		}
		t := tasks[0]
		switch web := t.runAt("web", time.Now()); {
		case !t.health().Restart.Value().Waiting() && t.level() > down:
			others++
		case t.health().Restart.Value().Waiting() && t.actualLevel(time.Now()) > down && t.reached(degraded, web.started.Add(reportDelay)):
			waiting = append(waiting, t)
		}
	}
	for _, t := range waiting {
		if listed := t.level() > down; listed != (2*others < len(j.Each)) {
			h.suspect(deliveryTime, "%s waits to restart while %d others serve, and is listed: %v", t, others, listed)
		}
	}
}

// allReady reports whether each instance of a job has one task, which is ready.
func (h *history) allReady(j *job) bool {
	return !slices.ContainsFunc(j.Each, func(inst v1.Instance) bool {
		tasks := h.running(j.Key, inst.Instance)
		return len(tasks) != 1 || tasks[0].level() != ready || tasks[0].ID != inst.Task.ID || inst.Older != nil || h.stops[inst.Task.ID] != nil
	})
}

// checkDrainProgress checks that a task leaves a drained host at the deadline, or before if nothing objects.
func (h *history) checkDrainProgress(j *job) {
	c := h.policyConfig(j)
	policy := cmp.Or(c.SLA, &task.SLAPolicy{})
	permitted := h.allReady(j) && policy.Count < len(j.Each) && (policy.Coordinator == "" || !h.coordinator.denies)
	for _, t := range h.active {
		drain, found := h.drains[t.Host]
		if found && t.Job == j.Key && h.config(j, t.Revision).Service && time.Now().After(drain.Deadline) && h.Host(t.Host).lastPing.Before(h.masterStarted) {
			h.suspect(40*time.Second, "%s is not given up at the deadline of its drain, although its host has not returned to the master", t.ID)
		}
	}
	for _, i := range j.wanted() {
		for _, t := range h.running(j.Key, i) {
			switch drain, found := h.drains[t.Host.Name]; {
			case !found:
			case time.Now().After(drain.Deadline) || !j.Service:
				h.suspect(time.Minute, "%s keeps running on a host that must be empty", t)
			case permitted && !c.Everywhere && !j.isUpdating() && h.stops[t.ID] == nil:
				h.suspect(time.Minute+time.Duration(policy.Duration), "the drain does not move %s, although all instances are ready", t)
			}
		}
	}
}

// checkRescheduling checks that the first instance of a job that is in a crash loop moves if it can.
func (h *history) checkRescheduling(j *job) {
	c := h.policyConfig(j)
	if c.RescheduleAfter == 0 || c.Everywhere || len(c.Task.Storage) > 0 || j.Rolling != "" || len(j.revisions) > 1 {
		return
	}
	for _, s := range h.stops {
		if s.task.Job == j.Key { // later moves are delayed
			return
		}
	}
	for _, i := range j.wanted() {
		for _, t := range h.running(j.Key, i) {
			fits := slices.ContainsFunc(h.Hosts, func(host *Host) bool { return host != t.Host && h.hasRoom(host, j, i, c, (*Task).isAlive) })
			if t.health().CrashLoop != "" && t.level() == down && fits && (j.Instances == 1 || j.Health.Ready > 0) && !h.restored {
				h.suspect(time.Duration(c.RescheduleAfter)+6*time.Minute, "%s stays in a crash loop, although another host has room", t) // idle offers take five minutes
			}
		}
	}
}

func (h *history) allSteady(period time.Duration) bool {
	return !slices.ContainsFunc(h.Hosts, func(host *Host) bool { return !h.isSteady(host, period) })
}
