package cluster

import (
	"slices"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// This file derives facts from the simulated hosts. Its callers hold Cluster.mu.

// level is what a task does for its clients.
type level int

const (
	down     level = iota
	degraded       // listed, but not ready
	ready
)

// level returns what the executor has reported. checkProcesses compares that with the processes.
func (r *report) level() level {
	switch {
	case r.status.GetState() != mesos.TASK_RUNNING || !r.health.Listed:
		return down
	case r.health.Ready:
		return ready
	}
	return degraded
}

func (t *Task) level() level {
	if len(t.reports) == 0 {
		return down
	}
	return t.reports[len(t.reports)-1].level()
}

func (t *Task) isAlive() bool { return t.ended.IsZero() }

// reached reports whether a task has had a level at any time since the given one.
func (t *Task) reached(l level, since time.Time) bool {
	for i, r := range t.reports {
		if r.level() >= l && (i == len(t.reports)-1 || !t.reports[i+1].at.Before(since)) {
			return true
		}
	}
	return false
}

// wasLastKnownToServe reports whether a task was listed in its last report before some time, and the
// scheduler had acknowledged that.
func (t *Task) wasLastKnownToServe(at time.Time) bool {
	for _, r := range slices.Backward(t.reports) {
		if r.at.Before(at) {
			return r.level() > down && hasHappened(r.acknowledged, at)
		}
	}
	return false
}

// version identifies the behavior of a task.
func version(t *task.Task) string { return t.Processes[0].Cmdline }

// belief is the range of what the scheduler can have known about a task at some time: from the last
// update that it had acknowledged, or that was only waiting for it to connect, to the last one that the
// executor had sent.
type belief struct {
	worst, best level
	readySince  time.Time // the earliest possible; zero unless best is ready
}

func (h *history) belief(t *Task, at time.Time) belief {
	b := belief{}
	if status := h.status[t.ID]; status == v1.TaskKilling || status == v1.TaskPartitioned || v1.IsTerminal(status) {
		return b
	}
	var streak time.Time
	for _, r := range t.reports {
		if r.at.After(at) {
			break
		}
		if r.level() != ready {
			streak = time.Time{}
		} else if streak.IsZero() {
			streak = r.at
		}
		waiting := at.Sub(r.at) > time.Second && h.isSteady(t.Host, time.Since(r.at)+time.Second) && r.at.After(h.lossyUntil)
		if waiting || (!r.acknowledged.IsZero() && r.acknowledged.Before(at)) {
			b = belief{worst: r.level()}
		}
		b.worst, b.best = min(b.worst, r.level()), max(b.best, r.level())
		if b.readySince.IsZero() {
			b.readySince = streak
		}
	}
	if h.status[t.ID] != v1.TaskRunning && !h.isUndisturbed(t) { // see "Unconfirmed tasks" in scheduler/availability.md
		b.worst = down
	}
	return b
}

// isUndisturbed reports whether no fault can have kept the scheduler from following a task.
func (h *history) isUndisturbed(t *Task) bool {
	return h.isSteady(t.Host, time.Since(t.Launched)) && t.Launched.After(h.unsettledUntil)
}

// running returns the tasks of an instance that are on steady hosts, and are not stopping.
func (h *history) running(key string, instance int) []*Task {
	return slices.DeleteFunc(h.alive(key, instance), func(t *Task) bool { return t.health().Stopping || !h.isSteady(t.Host, 0) })
}

// launched returns the tasks that an instance has ever had on a host, oldest first.
func (h *history) launched(key string, instance int) (tasks []*Task) {
	for _, t := range h.tasks {
		if t.Job == key && t.Instance == instance {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

func (h *history) alive(key string, instance int) []*Task {
	return slices.DeleteFunc(h.launched(key, instance), func(t *Task) bool { return !t.isAlive() })
}

// find returns the task with an ID, or nil if it has not reached a host. A task that is pending in a
// restored backup may be launched again.
func (h *history) find(id string) *Task {
	for _, t := range slices.Backward(h.tasks) {
		if t.ID == id {
			return t
		}
	}
	return nil
}

// home returns the host of the volume that an instance uses with a configuration. ok is false if it
// has several to choose from.
func (h *history) home(key string, instance int, c *task.Job) (host *Host, ok bool) {
	for _, v := range h.volumes {
		if len(c.Task.Storage) == 0 || v.Job != key || v.Instance != instance || v.State != v1.VolumeAttached {
			continue
		}
		if host != nil {
			return nil, false
		}
		host = h.Host(v.Host)
	}
	hasOthers := slices.ContainsFunc(h.volumes, func(v v1.Volume) bool { return v.Job == key && v.Instance == instance })
	choice := h.choices[instanceKey(key, instance)]
	return host, host != nil || len(c.Task.Storage) == 0 || !hasOthers || (choice != nil && choice.wasCurrent)
}

// strandedFor returns for how long the host of an instance's volume has been drained or unreachable.
func (h *history) strandedFor(key string, instance int, c *task.Job) (period time.Duration, stranded bool) {
	host, _ := h.home(key, instance, c)
	if host == nil {
		return 0, false
	}
	if drain, drained := h.drains[host.Name]; drained {
		return time.Since(drain.At), true
	}
	return time.Since(h.hostChanged[host]), !host.isReachable()
}

// owner returns the instance for which a resource is reserved, as JOB/INSTANCE, or "".
func owner(r *mesos.Resource) string {
	reservation := r.Reservation
	if n := len(r.Reservations); n > 0 {
		reservation = &r.Reservations[n-1]
	}
	labels := map[string]string{}
	for _, l := range reservation.GetLabels().GetLabels() {
		labels[l.Key] = l.GetValue()
	}
	return strings.TrimSuffix(labels["dewar.job"]+"/"+labels["dewar.instance"], "/")
}

func instanceKey(key string, instance int) string { return key + "/" + strconv.Itoa(instance) }

// executorCPUs is what each task requires in addition to its own CPUs.
const executorCPUs = 0.01

// lacks returns the veto code for what a host lacks for a task of an instance, or "". Tasks for which
// occupies is false do not count. Only CPUs and fixed ports are ever scarce.
func (h *history) lacks(host *Host, key string, instance int, c *task.Job, occupies func(*Task) bool) []string {
	return h.lacksBeside(host.reserved, host, key, instance, c, occupies)
}

// lacksBeside is like lacks, for a host that has only the given reservations.
func (h *history) lacksBeside(reserved []mesos.Resource, host *Host, key string, instance int, c *task.Job, occupies func(*Task) bool) (codes []string) {
	own := instanceKey(key, instance)
	var used []*mesos.Resource
	for i := range reserved {
		if r := &reserved[i]; owner(r) != own {
			used = append(used, r)
		}
	}
	for _, t := range h.tasks {
		if t.Host != host || !occupies(t) {
			continue
		}
		for _, resources := range [][]mesos.Resource{t.info.Resources, t.info.Executor.Resources} {
			for i := range resources {
				if o := owner(&resources[i]); o == "" || o == own {
					used = append(used, &resources[i])
				}
			}
		}
	}
	free, port := host.info.Resources[0].Scalar.Value, uint64(c.Task.Ports["db"])
	for _, r := range used {
		if r.Name == "cpus" {
			free -= r.Scalar.Value
		}
		if slices.ContainsFunc(r.GetRanges().GetRange(), func(ports mesos.Value_Range) bool { return ports.Begin <= port && port <= ports.End }) {
			codes = append(codes, v1.VetoFixedPort)
		}
	}
	if free < c.Task.Limits().CPU+executorCPUs-1e-6 {
		codes = append(codes, v1.VetoResources)
	}
	return codes
}

func (h *Host) attribute(name string) string {
	if name == "rack" {
		return h.info.Attributes[0].Text.Value
	}
	return h.Name
}

// violates returns the veto codes for the constraints that keep a new task of a job off a host.
func (h *history) violates(host *Host, j *job, c *task.Job) (codes []string) {
	var siblings []*Host
	for _, t := range h.active {
		if t.Job == j.Key && t.Host != "" {
			siblings = append(siblings, h.Host(t.Host))
		}
	}
	for _, v := range h.volumes {
		placed := slices.ContainsFunc(h.active, func(t v1.Task) bool { return t.Job == v.Job && t.Instance == v.Instance && t.Host != "" })
		if v.Job == j.Key && len(c.Task.Storage) > 0 && v.Instance < j.Instances && !placed {
			siblings = append(siblings, h.Host(v.Host))
		}
	}
	if c.Everywhere && slices.Contains(siblings, host) {
		codes = append(codes, v1.VetoLimit)
	}
	for name, constraint := range c.Constraints {
		alike := slices.DeleteFunc(slices.Clone(siblings), func(other *Host) bool { return other.attribute(name) != host.attribute(name) })
		if limit, err := strconv.Atoi(strings.TrimPrefix(constraint, "limit:")); err == nil && len(alike) >= limit {
			codes = append(codes, v1.VetoLimit)
		} else if err != nil && constraint != host.attribute(name) {
			codes = append(codes, v1.VetoConstraint)
		}
	}
	return codes
}

// hasRoom reports whether a host can run a pending task of an instance.
func (h *history) hasRoom(host *Host, j *job, instance int, c *task.Job, occupies func(*Task) bool) bool {
	_, drained := h.drains[host.Name]
	home, ok := h.home(j.Key, instance, c)
	switch {
	case !ok || drained || !h.isSteady(host, 0):
		return false
	case slices.ContainsFunc(h.alive(j.Key, instance), func(t *Task) bool { return len(t.Volumes) > 0 && t.Host == host }):
		return false
	case home == nil && len(h.violates(host, j, c)) > 0, home != nil && home != host:
		return false
	}
	return len(h.lacks(host, j.Key, instance, c, occupies)) == 0
}

// isVacated reports whether a host may keep capacity for a service; see "Order of placement" in scheduler/placement.md.
func (h *history) isVacated(host *Host) bool {
	if h.mayGather(host) {
		return true
	}
	for _, j := range h.jobs {
		covers := func(t *Task) bool { return t.Job == j.Key && t.isAlive() }
		awaited := j.isUpdating() || time.Since(later(h.hostChanged[host], h.unsettledUntil)) < 2*time.Minute
		if h.policyConfig(j).Everywhere && awaited && !slices.ContainsFunc(host.tasks, covers) {
			return true
		}
	}
	return slices.ContainsFunc(h.tasks, func(t *Task) bool {
		if t.Host != host || h.jobs[t.Job] == nil || !h.jobs[t.Job].Service {
			return false
		}
		s := h.stops[t.ID]
		if t.isAlive() {
			return s != nil && time.Since(s.at) < time.Minute
		}
		stopped, freed := t.ended, t.ended
		if s != nil && s.at.After(t.ended) { // the scheduler learns of the exit only when the host returns
			stopped, freed = s.at, later(s.at, h.hostChanged[host])
		}
		if j := h.jobs[t.Job]; j.isUpdating() && !j.wasUpdatedSince(stopped) { // for a rollback
			c := updateConfig(h.config(j, j.update.Revision))
			isRolling := j.update.Status == v1.UpdateRollingForward || j.update.Status == v1.UpdateRollingBack
			hasFailed := slices.ContainsFunc(j.update.Failures, func(f v1.UpdateFailure) bool { return f.Instance == t.Instance })
			isReplaced := slices.ContainsFunc(h.alive(t.Job, t.Instance), func(next *Task) bool {
				mayStayThere := !h.isExcluded(next.Host, j, h.config(j, h.assigned[t.ID].Revision))
				return next.level() == ready && next.Spec.Limits().CPU >= t.Spec.Limits().CPU && mayStayThere
			})
			if isRolling && (hasFailed || !isReplaced || j.rolledBack()) {
				return true
			}
			return time.Since(freed) < time.Duration(c.StartTimeout+c.Watch)
		}
		return time.Since(t.ended) < time.Minute && len(h.alive(t.Job, t.Instance)) == 0
	})
}

// mayGather reports whether a batch task has exited on a host, and a pending replacement of a service would
// fit there without the others.
func (h *history) mayGather(host *Host) bool {
	isBatch := func(t *Task) bool { return h.jobs[t.Job] == nil || !h.jobs[t.Job].Service }
	if !slices.ContainsFunc(h.tasks, func(t *Task) bool { return t.Host == host && isBatch(t) && !t.isAlive() }) {
		return false
	}
	return slices.ContainsFunc(h.active, func(t v1.Task) bool {
		j := h.jobs[t.Job]
		stays := func(other *Task) bool { return other.isAlive() && !isBatch(other) }
		return j.Service && t.Status == v1.TaskPending && t.Ancestor != "" && h.hasRoom(host, j, t.Instance, h.config(j, t.Revision), stays)
	})
}

// mayShun reports whether a job has failed on a host so often that it waits for another one, or backs off from it.
func (h *history) mayShun(j *job, host *Host) bool {
	if h.mayBackOff(j, host) {
		return true
	}
	failures, last := 0, time.Time{}
	for _, t := range h.tasks {
		if t.Job == j.Key && t.Host == host && (t.latest.GetState() == mesos.TASK_FAILED || t.wasDropped()) {
			failures++
			last = later(last, t.ended)
		}
	}
	if !j.Service {
		worksElsewhere := slices.ContainsFunc(h.tasks, func(t *Task) bool { return t.Job == j.Key && t.Host != host && !t.hasFailed() })
		return worksElsewhere && failures >= 3 && time.Since(last) < time.Hour
	}
	competes := slices.ContainsFunc(h.active, func(t v1.Task) bool { return t.Job != j.Key && t.Status == v1.TaskPending })
	return competes && failures >= 3 && time.Since(last) < 5*time.Minute
}
