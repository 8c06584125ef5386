//go:build linux

package userns

import "fmt"

// Pool is the ranges that root gives to tasks.
type Pool struct {
	First  int    `json:"first"`  // id of the first range, which is the shared one
	Ranges int    `json:"ranges"` // at least 4
	Claims string `json:"-"`      // directory of the links to tasks
}

// DefaultPool lies between what systemd gives to containers and 2^31, from which on programs
// take ids for negative.
var DefaultPool = Pool{First: 0x70000000, Ranges: 4094, Claims: "/var/lib/dewar/ranges"}

// poolName has the pool in /etc/subuid. It must be no user's name, as "dewar" is the scheduler's:
// newuidmap would let that user become any user of any task.
const poolName = "dewar-tasks"

// movePool is the remedy for a pool that cannot be used.
const movePool = "name other ids for tasks by a line " + poolName + ":FIRST:COUNT in /etc/subuid"

// MachinePool returns the pool of this machine. It is an error if some of it is given to a user, too.
func MachinePool() (Pool, error) { return readPool("/etc/subuid", "/etc/subgid") }

func readPool(subuid, subgid string) (Pool, error) {
	p := DefaultPool
	switch first, count, err := subordinate(subuid, poolName); {
	case err != nil:
		return Pool{}, err
	case count == 0:
	case first < Size || count < 4*Size || count > noID-first:
		return Pool{}, fmt.Errorf("%s gives %s %d ids from %d: give it at least %d between %d and %d, or remove the line", subuid, poolName, count, first, 4*Size, Size, noID-1)
	default:
		p.First, p.Ranges = first, count/Size
	}
	for _, file := range []string{subuid, subgid} {
		all, err := grants(file)
		if err != nil {
			return Pool{}, err
		}
		for _, g := range all {
			if g.name != poolName && p.overlaps(g.first, g.count) {
				return Pool{}, fmt.Errorf("%s gives %s some of the ids %s, which are for tasks: %s", file, g.name, p, movePool)
			}
		}
	}
	return p, nil
}

func (p Pool) last() int { return p.First + p.Ranges*Size - 1 }

func (p Pool) String() string { return fmt.Sprintf("%d to %d", p.First, p.last()) }

func (p Pool) overlaps(first, count int) bool {
	return max(first, p.First) <= min(first+count-1, p.last())
}

// CheckForeign returns an error if one of the ids of a user of the machine is in the pool.
func (p Pool) CheckForeign(ids ...int) error {
	for _, id := range ids {
		if p.overlaps(id, 1) {
			return fmt.Errorf("its id %d is among %s, which are for tasks: %s", id, p, movePool)
		}
	}
	return nil
}

// Tasks returns how many tasks can have a range of their own at once.
func (p Pool) Tasks() int { return p.Ranges/2 - 1 }

// OnDisk returns the first id of the range that the files in volumes of a user's tasks have. It is the
// same for each task, and on each machine with this pool.
func (p Pool) OnDisk(uid int) int { return p.First + (p.Ranges/2+uid%(p.Ranges/2))*Size }
