package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// everyHostJobs is the leader's state for jobs with instances: all.
type everyHostJobs struct {
	jobs map[fsm.Key]bool
	next time.Time // when to recount their hosts
}

const (
	minHostCountInterval  = 5 * time.Second // minimum interval between two counts
	idleHostCountInterval = time.Minute     // interval while idle, when only departed hosts change the count
)

// track adds a job. A new one is counted in the next decision.
func (c *everyHostJobs) track(job fsm.Key) {
	if !c.jobs[job] {
		c.jobs[job] = true
		c.recount()
	}
}

// recount makes the next decision count the hosts, before other jobs can fill a new one.
func (c *everyHostJobs) recount() { c.next = time.Time{} }

// checkEveryHostJobs counts the eligible hosts of each job with instances: all.
func (l *Leader) checkEveryHostJobs(now time.Time, d *Decision) (addsInstances bool) {
	if len(l.everyHost.jobs) == 0 {
		return false
	}
	if now.Before(l.everyHost.next) {
		d.wakeAt(l.everyHost.next)
		return false
	}
	l.everyHost.next = now.Add(minHostCountInterval)
	interval := idleHostCountInterval
	for _, key := range slices.Sorted(maps.Keys(l.everyHost.jobs)) {
		job := l.state.Jobs[key]
		switch {
		case job == nil, !job.RunsEverywhere() && job.Update == nil, !l.state.HasWantedInstance(job):
			delete(l.everyHost.jobs, key) // taskChanged adds it again if it changes
			continue
		case !job.RunsEverywhere(): // a rollback may restore instances: all
			continue
		}
		covered := l.countHosts(now, job, d)
		hasChanges := false
		if job.Update != nil {
			interval = minHostCountInterval
			hasChanges = covered.Unneeded != job.Update.Unneeded
		} else {
			missing, surplus := l.state.CompareWithHosts(job, covered.Machines, now)
			missing = l.state.InstancesWithinQuota(job, missing)
			addsInstances = addsInstances || missing > 0
			hasChanges = missing+len(surplus)+len(l.state.ColocatedTasks(job)) > 0
		}
		if covered.Machines != job.Machines || hasChanges {
			d.Events = append(d.Events, fsm.Event{At: now, HostsCounted: covered})
		}
	}
	d.wakeAt(now.Add(interval))
	return addsInstances
}

// countHosts returns the current counts of a job. A host counts even if it is full or too small.
//
// An update does not fail a pending instance while the job has more instances than hosts
// (update_surplus.go). If its revision has no eligible host, Machines is therefore the number of instances,
// so that none is surplus.
func (l *Leader) countHosts(now time.Time, job *fsm.Job, d *Decision) *fsm.HostsCounted {
	need := needOf(job.Key, job.LatestConfig())
	need.Avoid = l.avoided.drained
	eligible := l.pool.Hosts(now, need)
	hosts := len(eligible) + hostsKeptByPolicy(l.state, job, d)
	rollsForward := job.Update != nil && !job.Update.IsRollingBack()
	if len(eligible) == 0 && rollsForward {
		hosts, _ = l.state.CountPresent(job)
	}
	// Some hosts may not have been offered yet. But the earlier count may belong to another revision, and
	// an update acts on the new one only after a start_timeout in this session.
	isSessionNew := now.Sub(l.subscribedAt) < fsm.AbsentTimeout
	if isSessionNew && !rollsForward {
		hosts = max(hosts, job.Machines)
	}
	return &fsm.HostsCounted{Job: job.Key, Machines: hosts, Unneeded: countUnneeded(l.state, job, eligible)}
}

// hostsKeptByPolicy returns the number of draining hosts on which the job still has a live task
// after this Decision, because its sla_policy does not let that stop yet. These hosts must count.
// Otherwise their instances would make the job look complete, a new host would get no instance, and
// the policy would block the drains forever.
func hostsKeptByPolicy(s *fsm.State, job *fsm.Job, d *Decision) (hosts int) {
	if drainsFreely(job) {
		return 0
	}
	for t := range s.DrainingTasks(job.Key) {
		moves := func(e fsm.Event) bool { return e.Moved != nil && e.Moved.Task == t.ID }
		if t.IsLive() && !slices.ContainsFunc(d.Events, moves) {
			hosts++
		}
	}
	return hosts
}

// hostCounts are the numbers of hosts of a job with instances: all.
type hostCounts struct {
	eligible int // including drained hosts, which may be powered off
	unused   int // eligible hosts that lack a task of the job, other than because of a drain
}

// eligibleHosts counts the hosts of a job with instances: all.
func (l *Leader) eligibleHosts(now time.Time, job *fsm.Job) hostCounts {
	config := job.PolicyConfig()
	drained := map[string]bool{}
	for id := range l.avoided.drained {
		agent := l.agents[id].Offer.Agent
		if a := l.state.Agents[id]; a != nil && agent.ID == "" {
			agent = place.Agent{ID: id, Host: a.Host, Attributes: a.Attributes}
		}
		if _, violation := place.FindViolation(&config.Job, []place.Agent{agent}); agent.ID != "" && violation == "" {
			drained[agent.Host] = true
		}
	}
	if l.pool == nil {
		return hostCounts{eligible: job.Machines}
	}
	need := needOf(job.Key, config)
	need.Avoid = l.avoided.drained
	hosts := l.pool.Hosts(now, need)
	eligible := len(drained) + len(hosts)
	newest := map[string]*fsm.Task{} // by host
	for _, t := range l.state.TasksOf(job.Key) {
		if other := newest[t.Host]; other == nil || t.Number > other.Number {
			newest[t.Host] = t
		}
	}
	for host, t := range newest {
		if t.IsKept() || t.IsDrained() {
			delete(hosts, host)
		}
	}
	return hostCounts{eligible: eligible, unused: len(hosts)}
}
