package wire

import (
	"fmt"
	"slices"
	"strconv"
)

// These enums are encoded as numbers in Thrift and as names in plain JSON.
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

// StatusOf returns the status with the given name, or -1.
func StatusOf(name string) Status { return Status(slices.Index(statuses, name)) }

func (s Status) String() string    { return enumName(statuses, int(s)) }
func (c Collision) String() string { return enumName(collisions, int(c)) }
func (m Mode) String() string      { return enumName(modes, int(m)) }

func (s *Status) UnmarshalText(name []byte) error    { return parseEnum((*int)(s), statuses, name) }
func (c *Collision) UnmarshalText(name []byte) error { return parseEnum((*int)(c), collisions, name) }
func (m *Mode) UnmarshalText(name []byte) error      { return parseEnum((*int)(m), modes, name) }

func enumName(names []string, n int) string {
	if n < 0 || n >= len(names) || names[n] == "" {
		return strconv.Itoa(n)
	}
	return names[n]
}

func parseEnum(n *int, names []string, name []byte) error {
	*n = slices.Index(names, string(name))
	if *n < 0 || len(name) == 0 {
		return fmt.Errorf("unknown Aurora enum value %q", name)
	}
	return nil
}
