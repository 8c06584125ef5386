package leader

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Operation changes the reservations or volumes of an agent. It may fail silently, and a repeated
// OpReserve reserves twice, so only a later offer shows its result.
type Operation struct {
	Kind OperationKind
	place.Reservation
	planned bool // it depends on an event of the Decision
	event   int  // index in Decision.Events of that event
}

// OperationKind is the name that Mesos has for an operation.
type OperationKind string

const (
	OpReserve   OperationKind = "RESERVE"
	OpUnreserve OperationKind = "UNRESERVE"
	OpCreate    OperationKind = "CREATE"      // turns reserved disk into a volume
	OpGrow      OperationKind = "GROW_VOLUME" // adds reserved disk to a volume
	OpDestroy   OperationKind = "DESTROY"     // deletes the data of a volume; its disk stays reserved
)

// share is an amount of resources with the precision of Mesos, so that a reservation compares equal
// to its offer.
type share struct {
	scalars fsm.Amount // see MesosAmount
	ports   []int      // sorted
}

func shareOf(r place.Resources, ports []int) share {
	scalars := fsm.MesosAmount(task.Resources{CPU: r.CPU, RAM: r.RAM, Disk: r.Disk, GPU: r.GPU})
	return share{scalars: scalars, ports: slices.Sorted(slices.Values(ports))}
}

func diskShare(size task.Size) share { return shareOf(place.Resources{Disk: size}, nil) }

// taskShare returns what a task requires, without its volumes, dynamic ports and executor.
func taskShare(c *fsm.Config) share {
	return shareOf(resourcesOf(c), slices.Collect(maps.Values(c.Job.Task.Ports)))
}

func (s share) resources() place.Resources {
	const megabyte = 1 << 20
	size := func(n int64) task.Size { return task.Size(float64(n) / 1000 * megabyte) }
	return place.Resources{CPU: float64(s.scalars[0]) / 1000, RAM: size(s.scalars[1]), Disk: size(s.scalars[2]), GPU: int(s.scalars[3] / 1000)}
}

func (s share) isZero() bool { return s.scalars == fsm.Amount{} && len(s.ports) == 0 }

func (s share) plus(other share) share {
	return share{s.scalars.Plus(other.scalars), slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.ports, other.ports))))}
}

// minus returns the part of s that other does not cover.
func (s share) minus(other share) share {
	ports := slices.DeleteFunc(slices.Clone(s.ports), func(port int) bool { return slices.Contains(other.ports, port) })
	return share{s.scalars.Plus(other.scalars.Times(-1)).Max(fsm.Amount{}), ports}
}

// union returns the smallest share that covers both.
func (s share) union(other share) share { return s.plus(other.minus(s)) }

// operations is a list of operations on one agent.
type operations []Operation

// add appends an operation unless s is zero.
func (ops *operations) add(kind OperationKind, owner place.Owner, s share) {
	if !s.isZero() {
		*ops = append(*ops, Operation{Kind: kind, Reservation: place.Reservation{Owner: owner, Resources: s.resources(), Ports: s.ports}})
	}
}

// toReserve returns the unreserved resources that the operations consume.
func (ops operations) toReserve() share {
	var sum share
	for _, op := range ops {
		if op.Kind == OpReserve {
			sum = sum.plus(shareOf(op.Resources, op.Ports))
		}
	}
	return sum
}

// changesVolumes reports whether the operations create or grow a volume.
func (ops operations) changesVolumes() bool {
	return slices.ContainsFunc(ops, func(op Operation) bool { return op.Kind == OpCreate || op.Kind == OpGrow })
}

// offeredStorage is what the held offers of one agent and Mesos role contain for one instance.
type offeredStorage struct {
	offers *place.RoleOffers
	slot   fsm.Slot

	// reserved is the reserved resources that are not volumes, by owner: those for the instance's
	// tasks (taskOwner), and disk that is reserved for a volume but not part of it.
	reserved map[place.Owner]share

	volumes map[place.Owner]place.Reservation // the persistent volumes
}

// offeredTo returns the part of an agent's offers that is reserved for an instance.
func offeredTo(slot fsm.Slot, h *place.RoleOffers) offeredStorage {
	o := offeredStorage{h, slot, map[place.Owner]share{}, map[place.Owner]place.Reservation{}}
	for _, r := range h.Reservations {
		switch {
		case r.Job != string(slot.Job) || r.Instance != slot.Instance:
		case r.Persistent:
			o.volumes[r.Owner] = r
		default:
			o.reserved[r.Owner] = o.reserved[r.Owner].plus(shareOf(r.Resources, r.Ports))
		}
	}
	return o
}

// has reports whether the offers contain v.
func (o offeredStorage) has(v *fsm.Volume) bool {
	_, found := o.volumes[volumeOwner(v)]
	return found
}

// mayLack reports whether v may have to be created, or created again: it is Fresh and wanted, and
// the offers do not contain it. Creating it cannot harm data, because Mesos rejects the ID of a
// volume that exists.
func (o offeredStorage) mayLack(v *fsm.Volume) bool { return v.Fresh && !v.IsUnwanted() && !o.has(v) }

// misses reports whether the offers lack v, and it must not be created again.
func (o offeredStorage) misses(v *fsm.Volume) bool { return !o.has(v) && !o.mayLack(v) }

// taskOwner returns the owner of the resources that the tasks of an instance use.
func taskOwner(slot fsm.Slot) place.Owner {
	return place.Owner{Job: string(slot.Job), Instance: slot.Instance}
}

func volumeOwner(v *fsm.Volume) place.Owner {
	return place.Owner{Job: string(v.Job), Instance: v.Instance, Storage: v.Name, Volume: v.ID}
}
