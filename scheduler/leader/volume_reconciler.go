package leader

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// Mesos does not report whether an operation on a reservation or volume has succeeded; only later
// offers show the result. So the leader does not wait for operations. Whenever offers or the State
// change, it compares what the held offers contain with what the State wants, and requests the
// difference. A lost, failed or repeated operation then needs no special handling.
//
// Offers may be incomplete, because a task or another framework can hold part of a reservation. So
// presence in an offer is proof, but absence is not. At worst, the leader reserves resources twice,
// and releases them when it sees the surplus. For the same reason, a deleted volume's disk stays
// reserved until an offer has all of it as plain reserved disk, which proves the deletion.
//
// A task starts only after an offer has shown its volumes. Otherwise, after a failover, nobody would
// know whether an unconfirmed volume holds data. That costs one more offer before the first start.
//
// Operation IDs would not help: an ID is not an idempotency key, so offers would have to be compared
// with the State anyway. Without them, the reason for a failed operation is only in the master's log.

const (
	createTimeout      = time.Minute    // a volume is discarded if Mesos could not be asked to create it for this long
	discardedRetention = 48 * time.Hour // how long a discarded volume is destroyed if it appears

	initialOperationDelay = 5 * time.Second  // before the same operations are repeated; it then doubles
	maxOperationDelay     = 30 * time.Second // less than createTimeout
)

// volumeReconciler makes the reservations and volumes of Mesos match the State. Its data lasts for
// one session.
type volumeReconciler struct {
	l *Leader

	dirty  bool            // the offers or the State have changed
	agents map[string]bool // agents whose held offers may contain reservations

	// unsettled has the instances for which this Decision already has an event about volumes. The
	// State does not show that event yet, so only observe may add more for them. It has nothing to
	// do with settle.
	unsettled map[fsm.Slot]bool

	// attempts has the last operations of each instance. It serves only to delay their repetition,
	// to time a creation, and to explain failures.
	attempts map[fsm.Slot]operationAttempt

	lacks   map[fsm.Slot][]string // what the host of an instance lacked at the last try
	updates map[fsm.Key]*increase // jobs with volumes that are being updated
	foreign map[string]string     // by volume ID, the other framework name with which it was offered

	sequence uint64 // makes IDs unique within a decision
}

// operationAttempt is the last request to change the reservations of an instance.
type operationAttempt struct {
	agent, host string
	operations  operations
	at          time.Time
	repeats     int  // how often the same operations were requested before
	stillNeeded bool // a later offer has called for them again
}

func newAttempt(now time.Time, agent place.Agent, ops operations) operationAttempt {
	return operationAttempt{agent: agent.ID, host: agent.Host, operations: slices.Clone(ops), at: now}
}

// due returns when the operations may be repeated.
func (a operationAttempt) due() time.Time {
	const maxDoublings = 10
	return a.at.Add(min(initialOperationDelay<<min(a.repeats, maxDoublings), maxOperationDelay))
}

// reset starts a session with the master.
func (r *volumeReconciler) reset(l *Leader) {
	*r = volumeReconciler{l: l, dirty: len(l.state.Volumes) > 0}
	for key, job := range l.state.Jobs {
		if job.Update != nil {
			r.trackUpdate(key)
		}
	}
}

// stateChanged records a change that may call for operations or allow a launch. The reservations that need attention
// may be in offers that were declined or suppressed.
func (r *volumeReconciler) stateChanged() {
	r.dirty = true
	r.l.recheck.wantsOffers = true
}

// taskChanged is called with the arguments of Leader.taskChanged.
func (r *volumeReconciler) taskChanged(old, current *fsm.Task) {
	changed := old == nil || current == nil || (current.Status != old.Status && current.Status != fsm.TaskAssigned)
	if changed && len(r.l.state.VolumeIDs(cmp.Or(current, old).Slot())) > 0 {
		r.stateChanged()
	}
}

func (r *volumeReconciler) offered(o *place.Offer) {
	if len(o.Reservations) > 0 {
		makemap.IfNil(&r.agents)
		r.agents[o.Agent.ID] = true
		r.dirty = true
	}
	r.dirty = r.dirty || len(r.updates) > 0
	for id, framework := range o.ForeignVolumes {
		if r.l.state.Volumes[id] != nil {
			makemap.IfNil(&r.foreign)
			r.foreign[id] = framework
		}
	}
}

// reconcile records what the offers prove, expires volumes, releases surplus, and reserves for
// updates. assignPending must follow in the same Decision; it creates volumes and launches tasks
// (volume_place.go).
func (r *volumeReconciler) reconcile(now time.Time, d *Decision) {
	r.unsettled = nil
	if !r.dirty {
		return
	}
	r.dirty = false
	r.l.hasNewOffers = true
	all := r.heldStorage()
	for _, o := range all {
		r.observe(now, o, d)
	}
	r.expire(now, d)
	for _, o := range all {
		if !r.unsettled[o.slot] {
			r.request(now, o, r.surplus(o), nil, d)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(r.updates)) {
		r.reserveIncrease(now, r.l.state.Jobs[key], d)
	}
}

// heldStorage returns all reservations in the held offers.
func (r *volumeReconciler) heldStorage() (all []offeredStorage) {
	for _, agent := range slices.Sorted(maps.Keys(r.agents)) {
		before := len(all)
		for _, h := range r.l.pool.OffersByRole(agent) {
			seen := map[fsm.Slot]bool{}
			for _, reservation := range h.Reservations {
				if slot := (fsm.Slot{Job: fsm.Key(reservation.Job), Instance: reservation.Instance}); !seen[slot] {
					seen[slot] = true
					all = append(all, offeredTo(slot, &h))
				}
			}
		}
		if len(all) == before {
			delete(r.agents, agent)
		}
	}
	return all
}

// record adds an event about an instance to the decision.
func (r *volumeReconciler) record(now time.Time, slot fsm.Slot, e fsm.Event, d *Decision) {
	e.At = now
	d.Events = append(d.Events, e)
	makemap.IfNil(&r.unsettled)
	r.unsettled[slot] = true
	r.dirty = true // in case the event is rejected
}

// observe adds an event for each fact that the offers prove and the State lacks: a volume exists or
// has changed, an unreachable task that used it is gone, or a volume has been deleted.
func (r *volumeReconciler) observe(now time.Time, o offeredStorage, d *Decision) {
	s, agent := r.l.state, o.offers.Agent
	for _, owner := range slices.SortedFunc(maps.Keys(o.volumes), compareOwners) {
		seen := fsm.Volume{ID: owner.Volume, Job: o.slot.Job, Instance: o.slot.Instance, Name: owner.Storage, Size: o.volumes[owner].Disk, Host: agent.Host, Agent: agent.ID}
		seen.Role = cmp.Or(o.volumes[owner].Role, o.offers.Role)
		seen.IP = agent.IP
		seen.Framework = r.l.identity.Name
		switch v := s.Volumes[seen.ID]; {
		case v != nil && volumeOwner(v) != owner: // the ID belongs to a different volume
		case v == nil || v.State == fsm.VolumeCreating || !matchesVolume(v, &seen):
			r.record(now, o.slot, fsm.Event{VolumeSeen: &fsm.VolumeSeen{Job: seen.Job, Volume: seen}}, d)
		case v.Used && v.State == fsm.VolumeReady:
			r.reportGoneTasks(now, v, d)
		}
	}
	// OpDestroy leaves the disk reserved, so that its next offer confirms the deletion.
	for _, owner := range slices.SortedFunc(maps.Keys(o.reserved), compareOwners) {
		v := s.Volumes[owner.Volume]
		if v == nil || v.State != fsm.VolumeDeleting || o.has(v) {
			continue
		}
		if diskShare(v.Size).minus(o.reserved[owner]).isZero() {
			r.record(now, o.slot, fsm.Event{VolumeDropped: &fsm.VolumeDropped{Job: v.Job, Volume: v.ID, State: v.State}}, d)
		}
	}
}

// matchesVolume reports whether an offer describes the volume as it is recorded.
func matchesVolume(v *fsm.Volume, seen *fsm.Volume) bool {
	sameAgent := v.Agent == seen.Agent && v.Host == seen.Host && v.IP == seen.IP
	sameOwner := v.Role == seen.Role && v.Framework == seen.Framework
	return v.Size == seen.Size && sameAgent && sameOwner
}

func compareOwners(a, b place.Owner) int { return strings.Compare(a.Volume, b.Volume) }

// reportGoneTasks reports as lost an unreachable task whose volume is offered by a new agent. Mesos
// never reports the end of that task, so an instance without reschedule would wait forever.
func (r *volumeReconciler) reportGoneTasks(now time.Time, v *fsm.Volume, d *Decision) {
	s := r.l.state
	for _, t := range s.ActiveTasksOf(v.Slot()) {
		hostHasNewAgent := t.Host == v.Host && t.Agent != v.Agent
		if t.Status == fsm.TaskPartitioned && hostHasNewAgent && fsm.StorageSize(&s.Config(t).Job, v.Name) > 0 {
			lost := &fsm.Reported{Task: t.ID, Status: fsm.TaskLost, HostFault: true, Message: "its host has returned under a new agent ID"}
			r.record(now, v.Slot(), fsm.Event{Reported: lost}, d)
		}
	}
}

// expire discards the volumes whose creation has not been requested for createTimeout, so that
// another host can be chosen. A creation that keeps failing is repeated sooner, and does not
// expire. It also forgets discarded volumes, counting from Volume.Created, which the confirmed
// deletion of a volume resets.
func (r *volumeReconciler) expire(now time.Time, d *Decision) {
	var due []*fsm.Volume
	for _, v := range r.l.state.Volumes {
		var deadline time.Time
		switch {
		case r.unsettled[v.Slot()]:
			continue
		case v.State == fsm.VolumeCreating:
			start := timing.Later(r.l.timeoutStart(v.Created), rebase(now, r.attempts[v.Slot()].at))
			deadline = start.Add(createTimeout)
		case v.State == fsm.VolumeDiscarded:
			deadline = v.Created.Add(discardedRetention)
		default:
			continue
		}
		if now.Before(deadline) {
			r.l.recheckAt(now, deadline)
		} else {
			due = append(due, v)
		}
	}
	slices.SortFunc(due, func(a, b *fsm.Volume) int { return strings.Compare(a.ID, b.ID) })
	for _, v := range due {
		r.record(now, v.Slot(), fsm.Event{VolumeDropped: &fsm.VolumeDropped{Job: v.Job, Volume: v.ID, State: v.State}}, d)
	}
	maps.DeleteFunc(r.attempts, func(_ fsm.Slot, a operationAttempt) bool { return now.Sub(a.at) > createTimeout })
	maps.DeleteFunc(r.lacks, func(slot fsm.Slot, _ []string) bool { return len(r.l.state.ActiveTasksOf(slot)) == 0 })
}

// surplus returns the operations that destroy the unwanted volumes in the offers, and unreserve all
// resources beyond wantedSpare.
func (r *volumeReconciler) surplus(o offeredStorage) (ops operations) {
	s := r.l.state
	for _, owner := range slices.SortedFunc(maps.Keys(o.reserved), compareOwners) {
		ops.add(OpUnreserve, owner, o.reserved[owner].minus(r.wantedSpare(o, owner)))
	}
	for _, owner := range slices.SortedFunc(maps.Keys(o.volumes), compareOwners) {
		if v := s.Volumes[owner.Volume]; v != nil && v.IsUnwanted() && volumeOwner(v) == owner {
			ops.add(OpDestroy, owner, diskShare(o.volumes[owner].Disk))
		}
	}
	return ops
}

// wantedSpare returns how much should stay reserved but idle on the agent of o, beyond what a task
// or an existing volume occupies. The rest of the offered reservation is surplus. The owner is
// either one volume or, if owner.Volume is empty, the instance's tasks:
//
//   - For a volume that may have to be created, that is its whole size.
//   - For an existing volume, it is the growth that any of the instance's configurations requires.
//   - For the instance's tasks, it is the largest launchShare of its configurations, less that of a
//     task that runs there. It is zero unless the instance has its home or a task on this agent.
//     A configuration that the instance isRolledBackFrom does not count.
func (r *volumeReconciler) wantedSpare(o offeredStorage, owner place.Owner) share {
	s, agent := r.l.state, o.offers.Agent.ID
	storage := fsm.StorageOf(s, o.slot)
	v := s.Volumes[owner.Volume]
	if v != nil && o.mayLack(v) && storage.TaskOn(v) == nil {
		return diskShare(v.Size)
	}
	var wanted, inUse share
	running := false
	for _, t := range s.ActiveTasksOf(o.slot) {
		if c := s.Config(t); t.Agent == agent && c.HasStorage() {
			running = true
			// An offered volume proves that the task has exited or was never launched.
			if !slices.ContainsFunc(storage.VolumeSet(c).Volumes, func(v *fsm.Volume) bool { return v != nil && o.has(v) }) {
				inUse = r.launchShare(c)
			}
		}
	}
	for _, c := range storage.Configs() {
		set := storage.VolumeSet(c)
		isHome := set.Home != nil && set.Home.Agent == agent
		switch {
		case v != nil && slices.Contains(set.Volumes, v):
			wanted = wanted.union(diskShare(fsm.StorageSize(&c.Job, v.Name)).minus(diskShare(v.Size)))
		case owner.Volume == "" && (running || isHome) && !isRolledBackFrom(s, o.slot, c):
			wanted = wanted.union(r.launchShare(c).minus(inUse))
		}
	}
	return wanted
}

// launchShare returns the resources that must be reserved for a task and its executor, without
// volumes and dynamic ports.
func (r *volumeReconciler) launchShare(c *fsm.Config) share {
	return taskShare(c).plus(shareOf(cmp.Or(r.l.config.Overhead, place.DefaultOverhead), nil))
}

// request adds operations to the Decision, unless the host lacks the resources or the same
// operations were requested recently. If they are still needed, they have probably failed, so each
// repetition waits longer. planned lists the new volumes that they create.
func (r *volumeReconciler) request(now time.Time, o offeredStorage, ops operations, planned []fsm.Volume, d *Decision) {
	if len(ops) == 0 {
		return
	}
	last := r.attempts[o.slot]
	next := newAttempt(now, o.offers.Agent, ops)
	if last.agent == next.agent && reflect.DeepEqual(last.operations, ops) {
		last.stillNeeded = last.stillNeeded || now.After(last.at)
		r.attempts[o.slot] = last
		if now.Before(last.due()) {
			r.l.recheckAt(now, last.due())
			return
		}
		next.repeats = last.repeats + 1
	}
	if fit, ok := r.allocate(now, o, ops, place.Need{}); ok {
		r.send(o.slot, fit, ops, planned, next, d)
	}
}

// allocate deducts the resources that the operations reserve from the offers, and reports whether
// they fit. If not, it records the reasons in lacks. For a launch, need has the task's group and
// named ports.
func (r *volumeReconciler) allocate(now time.Time, o offeredStorage, ops operations, need place.Need) (place.Fit, bool) {
	more := ops.toReserve()
	makemap.IfNil(&r.lacks)
	if job := r.l.state.Jobs[o.slot.Job]; job != nil && !more.isZero() {
		need.Earmarked = r.l.bindingOn(now, o.slot, job.LatestConfig())
	}
	need.Owner = taskOwner(o.slot)
	need.Resources = more.resources()
	need.FixedPorts = map[string]int{}
	need.PortInUse = r.l.portInUse
	for _, port := range more.ports {
		need.FixedPorts[fmt.Sprint(":", port)] = port // cannot be the name of a dynamic port
	}
	fit, lacks := r.l.pool.Allocate(now, o.offers, need)
	maps.DeleteFunc(fit.Ports, func(name string, _ int) bool { return need.FixedPorts[name] != 0 })
	r.lacks[o.slot] = lacks
	return fit, len(lacks) == 0
}

// send adds operations to the Decision; fit must have their resources. If they create volumes, it
// also adds the VolumesPlanned event, and Launch.Granted drops the operations unless that is
// applied. So no volume is created that the log does not have.
func (r *volumeReconciler) send(slot fsm.Slot, fit place.Fit, ops operations, planned []fsm.Volume, a operationAttempt, d *Decision) {
	if len(planned) > 0 {
		for i := range ops {
			ops[i].planned = true
			ops[i].event = len(d.Events)
		}
		r.record(a.at, slot, fsm.Event{VolumesPlanned: &fsm.VolumesPlanned{Job: slot.Job, Volumes: planned}}, d)
	}
	launch := d.launchFor(fit)
	launch.Operations = append(launch.Operations, ops...)
	makemap.IfNil(&r.attempts)
	r.attempts[slot] = a
	r.l.recheckAt(a.at, a.due())
}
