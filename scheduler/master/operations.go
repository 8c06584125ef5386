package master

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// acceptBuilder builds the operations of one ACCEPT. It tracks the offered resources as the master
// will transform them, so that each operation can use the result of an earlier one.
type acceptBuilder struct {
	*session
	*offeredResources
	role string // to which the offers were made
}

var errVolumeNotOffered = errors.New("the volume was not offered")

// operations converts operations. It skips those that the offers do not allow, as the master would.
func (b *acceptBuilder) operations(ops []leader.Operation) (out []mesos.Offer_Operation) {
	for _, op := range ops {
		converted, err := b.operation(op)
		if err != nil {
			b.Log.Warn(fmt.Sprintf("skipping %s for instance %s/%d: %v", op.Kind, op.Job, op.Instance, err), "job", string(op.Job), "instance", op.Instance)
			continue
		}
		out = append(out, converted)
	}
	return out
}

// operation converts an operation. It has no ID, because the next offer shows its result.
func (b *acceptBuilder) operation(op leader.Operation) (mesos.Offer_Operation, error) {
	switch op.Kind {
	case leader.OpReserve:
		reserved, err := b.reserve(op.Reservation)
		return mesos.Offer_Operation{Type: mesos.Offer_Operation_RESERVE, Reserve: &mesos.Offer_Operation_Reserve{Resources: reserved}}, err
	case leader.OpUnreserve:
		released, err := b.allocateOwned(op.Reservation)
		return mesos.Offer_Operation{Type: mesos.Offer_Operation_UNRESERVE, Unreserve: &mesos.Offer_Operation_Unreserve{Resources: released}}, err
	case leader.OpCreate:
		volume, err := b.allocateDisk(op.Reservation)
		volume.Disk = &mesos.Resource_DiskInfo{
			Persistence: &mesos.Resource_DiskInfo_Persistence{ID: op.Volume, Principal: b.optionalPrincipal()},
			Volume:      &mesos.Volume{ContainerPath: task.Storage{Name: op.Storage}.ContainerPath(), Mode: mesos.RW.Enum()},
		}
		return mesos.Offer_Operation{Type: mesos.Offer_Operation_CREATE, Create: &mesos.Offer_Operation_Create{Volumes: []mesos.Resource{volume}}}, err
	}
	volume := b.volumes[op.Owner]
	if volume == nil {
		return mesos.Offer_Operation{}, errVolumeNotOffered
	}
	delete(b.volumes, op.Owner)
	switch op.Kind {
	case leader.OpGrow:
		addition, err := b.allocateDisk(op.Reservation)
		return mesos.Offer_Operation{Type: mesos.Offer_Operation_GROW_VOLUME, GrowVolume: &mesos.Offer_Operation_GrowVolume{Volume: *volume, Addition: addition}}, err
	case leader.OpDestroy:
		return mesos.Offer_Operation{Type: mesos.Offer_Operation_DESTROY, Destroy: &mesos.Offer_Operation_Destroy{Volumes: []mesos.Resource{*volume}}}, nil
	}
	return mesos.Offer_Operation{}, errors.New("unknown operation")
}

// reserve moves unreserved resources to an owner, and returns them.
func (b *acceptBuilder) reserve(r place.Reservation) ([]mesos.Resource, error) {
	static, unreserved := b.shared.partition()
	taken, err := unreserved.allocate(r.Resources, slices.Clone(r.Ports))
	if err != nil {
		return nil, err
	}
	for i := range taken {
		taken[i].Role, taken[i].Reservation = &b.role, b.reservationInfo(r.Owner)
	}
	b.shared = append(static, unreserved...)
	if b.owned == nil {
		b.owned = map[place.Owner]resourcePool{}
	}
	b.owned[r.Owner] = append(b.owned[r.Owner], taken...)
	return taken, nil
}

// allocateOwned removes and returns resources that are reserved for an owner.
func (b *acceptBuilder) allocateOwned(r place.Reservation) ([]mesos.Resource, error) {
	pool := b.owned[r.Owner] // allocate changes its elements in place
	return pool.allocate(r.Resources, slices.Clone(r.Ports))
}

// allocateDisk is allocateOwned for the disk of a volume, which must be a single resource.
func (b *acceptBuilder) allocateDisk(r place.Reservation) (mesos.Resource, error) {
	parts, err := b.allocateOwned(r)
	if err != nil {
		return mesos.Resource{}, err
	}
	if len(parts) == 0 {
		return mesos.Resource{}, errors.New("the size is zero")
	}
	disk := parts[0]
	disk.Scalar = &mesos.Value_Scalar{Value: resourcePool(parts).sum("disk")}
	return disk, nil
}

// task returns the TaskInfo for a task.
func (b *acceptBuilder) task(l leader.Launched, framework string) (mesos.TaskInfo, error) {
	if !l.Reserved {
		return b.taskInfo(l, framework, &b.shared)
	}
	dynamic := maps.Clone(l.Task.Ports)
	maps.DeleteFunc(dynamic, func(name string, _ int) bool { return l.Config.Job.Task.Ports[name] != 0 })
	ports, err := b.shared.allocate(place.Resources{}, slices.Collect(maps.Values(dynamic)))
	if err != nil {
		return mesos.TaskInfo{}, fmt.Errorf("allocate task resources: %w", err)
	}
	pool := slices.Concat(b.owned[place.Owner{Job: string(l.Task.Job), Instance: l.Task.Instance}], ports)
	info, err := b.taskInfo(l, framework, &pool)
	if err != nil {
		return mesos.TaskInfo{}, err
	}
	for _, owner := range l.Volumes {
		volume := b.volumes[owner]
		if volume == nil {
			return mesos.TaskInfo{}, fmt.Errorf("attach volume %s: %w", owner.Volume, errVolumeNotOffered)
		}
		info.Resources = append(info.Resources, *volume)
	}
	return info, nil
}
