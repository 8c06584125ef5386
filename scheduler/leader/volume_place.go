package leader

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// A task with storage cannot be placed in one step, because its volumes must be known to exist
// before it writes to them. It takes at least two offers:
//
//  1. chooseHosts finds a host for an instance without volumes, logs them as planned, and asks
//     Mesos to reserve the resources and create the volumes.
//  2. Once an offer contains the volumes, placeAtHome launches the task there. Every later task of
//     the instance starts at this step.

// placeQueue launches the pending tasks of a queue with storage, or prepares their volumes. Each
// task has its own host, so one that must wait does not hold up the others.
func (r *volumeReconciler) placeQueue(now time.Time, q *queue, d *Decision) {
	s := r.l.state
	var homeless []*fsm.Task
	for t := r.l.nextPending(now, q); t != nil && !r.isFull(d); t = r.l.nextPending(now, q) {
		q.cursor++
		storage := fsm.StorageOf(s, t.Slot())
		switch set := storage.VolumeSet(s.Config(t)); {
		case r.unsettled[t.Slot()] || set.Ambiguous != nil || NeedsConfirmation(storage, &s.Config(t).Job):
		case isFromBackup(set) && r.mayBeOutdated(now, t, set):
		case set.Home != nil:
			r.placeAtHome(now, t, set, d)
		default:
			homeless = append(homeless, t)
		}
	}
	if len(homeless) > 0 {
		r.chooseHosts(now, homeless, d)
	}
}

// isFull reports whether a decision has as many events as it should. Another one then follows.
func (r *volumeReconciler) isFull(d *Decision) bool {
	full := len(d.Events) >= maxAssignments
	r.dirty = r.dirty || full
	return full
}

// offeredAt returns an agent's offers for an instance whose volumes are reserved for role. Offers
// to that role and to its descendants qualify (canUse). It prefers those with the most volumes, and
// then those to role itself.
func (r *volumeReconciler) offeredAt(slot fsm.Slot, agent, role string) (best offeredStorage, found bool) {
	for _, h := range r.l.pool.OffersByRole(agent) {
		if !canUse(h.Role, role) {
			continue
		}
		o := offeredTo(slot, &h)
		winsTie := len(o.volumes) == len(best.volumes) && h.Role == role
		if !found || len(o.volumes) > len(best.volumes) || winsTie {
			best = o
			found = true
		}
	}
	return best, found
}

// canUse reports whether offers to role can include resources that are reserved for reservedFor,
// which must be the same role or an ancestor of it.
func canUse(role, reservedFor string) bool {
	return role == reservedFor || strings.HasPrefix(role, reservedFor+"/")
}

// placeAtHome launches a task on the host of its volumes, once they are all offered. If one must
// first be created or grown, it requests that instead. Mesos offers a volume only while it knows of
// no task that uses it, which is the first safeguard against two writers. The second is on the host
// (package supervisor/claim).
func (r *volumeReconciler) placeAtHome(now time.Time, t *fsm.Task, set fsm.VolumeSet, d *Decision) {
	s := r.l.state
	c := r.l.state.Config(t)
	o, ok := r.offeredAt(t.Slot(), set.Home.Agent, set.Home.Role)
	if !ok {
		return
	}
	delete(r.lacks, t.Slot())
	missing := func(v *fsm.Volume) bool {
		return v != nil && (v.Agent != set.Home.Agent || o.misses(v))
	}
	if s.Drains[set.Home.Host] != nil || slices.ContainsFunc(set.Volumes, missing) || r.awaitsRetry(now, set) {
		return
	}
	ops, planned := r.shortfall(now, o, c, nil)
	if ops.changesVolumes() {
		r.request(now, o, ops, planned, d)
		return
	}
	r.launch(now, t, o, ops, set.Volumes, d)
}

// placeOnReservation launches a pending task without storage on its instance's reservation, if
// there is one. During an update that adds or removes storage, the reservation stays for the other
// revision, and may be the only room for this task.
func (r *volumeReconciler) placeOnReservation(now time.Time, q *queue, t *fsm.Task, d *Decision) {
	s := r.l.state
	storage := fsm.StorageOf(s, t.Slot())
	owner := taskOwner(t.Slot())
	for _, c := range storage.Configs() {
		home := storage.VolumeSet(c).Home
		if home == nil || r.unsettled[t.Slot()] {
			continue
		}
		o, offered := r.offeredAt(t.Slot(), home.Agent, home.Role)
		need := q.needOf(s, t)
		need.Avoid = r.l.avoided.drained
		if !offered || o.reserved[owner].isZero() || !r.l.pool.IsEligible(need, home.Agent) {
			continue
		}
		surplus := o.reserved[owner].minus(r.wantedSpare(o, owner)) // this decision may release it
		var ops operations
		ops.add(OpReserve, owner, r.launchShare(s.Config(t)).minus(o.reserved[owner].minus(surplus)))
		r.launch(now, t, o, ops, nil, d)
		break
	}
}

// launch launches a task on the reservation of its instance, after ops, if the host has the capacity.
func (r *volumeReconciler) launch(now time.Time, t *fsm.Task, o offeredStorage, ops operations, volumes []*fsm.Volume, d *Decision) {
	s := r.l.state
	c := r.l.state.Config(t)
	if until := r.l.dropBackoffEnd(now, t, o.offers.Agent.ID); now.Before(until) {
		r.l.recheckAt(now, until)
		return
	}
	fit, ok := r.allocate(now, o, ops, place.Need{Group: string(t.Job), Ports: c.Ports})
	if !ok {
		return
	}
	if len(c.Job.Task.Ports) > 0 {
		makemap.IfNil(&fit.Ports)
		maps.Copy(fit.Ports, c.Job.Task.Ports)
	}
	d.assign(now, s, t, fit)
	assigned := d.Events[len(d.Events)-1].Assigned
	launch := d.launchFor(fit)
	launch.Operations = append(launch.Operations, ops...)
	launched := &launch.Tasks[len(launch.Tasks)-1]
	launched.Reserved = true
	for _, v := range volumes {
		assigned.Volumes = append(assigned.Volumes, v.ID)
		launched.Volumes = append(launched.Volumes, volumeOwner(v))
		if v.Identity != "" {
			makemap.IfNil(&launched.Identities)
			launched.Identities[v.ID] = v.Identity
		}
	}
	r.dirty = true // in case the event is rejected
}

// shortfall returns the operations that prepare the agent of o for running configuration c, and the
// new volumes that they create. running is the configuration of the instance's task there, or nil.
// Its resources count as available, because the next task inherits them. A volume in use cannot
// grow, so with a running task the additional disk is only reserved.
func (r *volumeReconciler) shortfall(now time.Time, o offeredStorage, c, running *fsm.Config) (ops operations, planned []fsm.Volume) {
	wanted := r.launchShare(c)
	if running != nil {
		wanted = wanted.minus(r.launchShare(running))
		for _, t := range r.l.state.ActiveTasksOf(o.slot) { // a dynamic port may become a fixed one
			wanted = wanted.minus(shareOf(place.Resources{}, slices.Collect(maps.Values(t.Ports))))
		}
	}
	ops.add(OpReserve, taskOwner(o.slot), wanted.minus(o.reserved[taskOwner(o.slot)]))
	for i, v := range fsm.StorageOf(r.l.state, o.slot).VolumeSet(c).Volumes {
		name := c.Job.Task.Storage[i].Name
		inUse := running != nil && fsm.StorageSize(&running.Job, name) > 0
		if v == nil && inUse {
			continue // the task has a volume that is adopted when it exits
		}
		if v == nil {
			v = r.newVolume(now, o, name, fsm.StorageSize(&c.Job, name))
			planned = append(planned, *v)
		}
		// Create a volume that may not exist, and otherwise grow it by the missing size. add omits
		// an operation of size zero.
		kind := OpCreate
		disk := diskShare(v.Size)
		if !o.mayLack(v) || inUse {
			kind = OpGrow
			disk = diskShare(fsm.StorageSize(&c.Job, name)).minus(disk)
		}
		if kind == OpGrow && v.Role != o.offers.Role { // see reserveFor
			continue
		}
		ops.add(OpReserve, volumeOwner(v), disk.minus(o.reserved[volumeOwner(v)]))
		if kind == OpCreate || running == nil { // a volume in use cannot grow
			ops.add(kind, volumeOwner(v), disk)
		}
	}
	return ops, planned
}

// newVolume returns a volume for the agent of o. Its ID is also the name of its directory.
func (r *volumeReconciler) newVolume(now time.Time, o offeredStorage, name string, size task.Size) *fsm.Volume {
	const maxJobLength = 100
	job := strings.TrimLeft(strings.ReplaceAll(string(o.slot.Job), "/", "-"), "-.")
	v := &fsm.Volume{
		Job: o.slot.Job, Instance: o.slot.Instance, Name: name, Size: size,
		Host: o.offers.Agent.Host, Agent: o.offers.Agent.ID, Role: o.offers.Role, Fresh: true,
	}
	for v.ID == "" || r.l.state.Volumes[v.ID] != nil || o.has(v) { // the clock may repeat itself
		r.sequence++
		unique := strconv.FormatUint(fsm.SplitMix64(uint64(now.UnixNano())^fsm.SplitMix64(r.l.config.Seed+r.sequence)), 36)
		v.ID = fmt.Sprintf("%s-%d-%s-%s", job[:min(len(job), maxJobLength)], o.slot.Instance, name, unique)
	}
	return v
}

// chooseHosts creates the volumes of tasks of one queue that have none.
func (r *volumeReconciler) chooseHosts(now time.Time, tasks []*fsm.Task, d *Decision) {
	l := r.l
	job := tasks[0].Job
	c := r.l.state.Config(tasks[0])
	need := storageNeed(job, c)
	need.Avoid = l.excludedAgents()
	raised, lowered := r.countSiblingsAtHome(job, c, &need)
	for _, t := range tasks {
		if r.isFull(d) {
			break
		}
		need.Earmarked = l.bindingOn(now, t.Slot(), c)
		need.Penalty = l.penalty(now, t, clusterPenalty)
		fit, ok := l.findPreferred(now, t, need, d)
		if !ok {
			break
		}
		raised = append(raised, fit.Agent.ID)
		// Ignore any reservation that the instance has on this agent. It counts as surplus, which
		// this Decision may be releasing.
		o := offeredTo(t.Slot(), &place.RoleOffers{Agent: fit.Agent, Role: fit.Role})
		ops, planned := r.shortfall(now, o, c, nil)
		r.send(t.Slot(), fit, ops, planned, newAttempt(now, fit.Agent, ops), d)
	}
	for _, agent := range raised {
		l.pool.RemoveTask(string(job), agent)
	}
	for _, agent := range lowered {
		l.pool.AddTask(string(job), place.Agent{ID: agent}, 0)
	}
}

// countSiblingsAtHome makes the pool count each instance of a job on the host of its volumes, so that
// limits and spreading apply to volumes. That changes the counts for an instance that has no task on
// an agent, or that still runs on another host with a revision without storage.
//
// A task that counts at home is still on its other host, so the agents that its limits exclude now are
// added to need.Avoid. Counting it on both hosts instead would count it twice for a rack that they share.
//
// It returns the agents whose counts it has raised and lowered.
func (r *volumeReconciler) countSiblingsAtHome(job fsm.Key, c *fsm.Config, need *place.Need) (raised, lowered []string) {
	s := r.l.state
	u := s.Jobs[job].Update
	var homes []*fsm.Volume
	for i := range s.Jobs[job].Size {
		slot := fsm.Slot{Job: job, Instance: i}
		home := fsm.StorageOf(s, slot).VolumeSet(c).Home
		if home == nil {
			continue
		}
		placed := slices.DeleteFunc(slices.Clone(s.ActiveTasksOf(slot)), func(t *fsm.Task) bool { return t.Agent == "" })
		isAtHome := slices.ContainsFunc(placed, func(t *fsm.Task) bool { return t.Host == home.Host })
		neverReturns := len(placed) > 0 && u != nil && u.TargetRevision(i) <= 0 // the update removes it
		if isAtHome || neverReturns {
			continue
		}
		homes = append(homes, home)
		for _, t := range placed {
			lowered = append(lowered, t.Agent)
		}
	}
	if len(lowered) > 0 {
		need.Avoid = r.ineligibleAgents(*need)
	}
	for _, agent := range lowered {
		r.l.pool.RemoveTask(string(job), agent)
	}
	for _, home := range homes {
		agent := place.Agent{ID: home.Agent, Host: home.Host}
		if known := s.Agents[home.Agent]; known != nil {
			agent.Attributes = known.Attributes
		}
		r.l.pool.AddTask(string(job), agent, 0)
		raised = append(raised, agent.ID)
	}
	return raised, lowered
}

// ineligibleAgents returns a place.Need.Avoid with the known agents that a task may not use now.
func (r *volumeReconciler) ineligibleAgents(need place.Need) map[string]string {
	agents := map[string]string{}
	for id := range r.l.agents {
		if !r.l.pool.IsEligible(need, id) {
			agents[id] = "not eligible"
		}
	}
	return agents
}

// NeedsConfirmation reports whether the instance lacks a volume for a job, and cannot get one until
// a user confirms that it has none elsewhere.
func NeedsConfirmation(is fsm.InstanceStorage, j *task.Job) bool {
	return !is.MayCreate() && slices.ContainsFunc(j.Task.Storage, func(entry task.Storage) bool { return len(is.Candidates(entry.Name)) == 0 })
}
