package wire

import (
	"fmt"
	"slices"
	"strconv"
)

// These are numbers in Thrift, and names in plain JSON.
type (
	Status    int // of a task
	Collision int // cron_collision_policy
	Mode      int // of a volume
)

var (
	statuses = []string{"PENDING", "STARTING", "RUNNING", "FINISHED", "FAILED", "KILLED", "KILLING", "LOST",
		9: "ASSIGNED", 11: "INIT", 12: "RESTARTING", 13: "PREEMPTING", 16: "THROTTLED", 17: "DRAINING", 18: "PARTITIONED"}
	collisions = []string{"KILL_EXISTING", "CANCEL_NEW", "RUN_OVERLAP"}
	modes      = []string{1: "RW", 2: "RO"}
)

// StatusOf returns the status of a name, or -1.
func StatusOf(name string) Status { return Status(slices.Index(statuses, name)) }

func (s Status) String() string    { return nameOf(statuses, int(s)) }
func (c Collision) String() string { return nameOf(collisions, int(c)) }
func (m Mode) String() string      { return nameOf(modes, int(m)) }

func (s *Status) UnmarshalText(name []byte) error    { return setNumber((*int)(s), statuses, name) }
func (c *Collision) UnmarshalText(name []byte) error { return setNumber((*int)(c), collisions, name) }
func (m *Mode) UnmarshalText(name []byte) error      { return setNumber((*int)(m), modes, name) }

func nameOf(names []string, n int) string {
	if n < 0 || n >= len(names) || names[n] == "" {
		return strconv.Itoa(n)
	}
	return names[n]
}

func setNumber(n *int, names []string, name []byte) error {
	if *n = slices.Index(names, string(name)); *n < 0 || len(name) == 0 {
		return fmt.Errorf("%q is no word of Aurora's", name)
	}
	return nil
}
