package task

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// Rlimit is one resource limit, setrlimit(2), in the kernel's unit: bytes, seconds
// (cpu), microseconds (rttime), or a count. A process may raise its own Soft up to
// Hard.
type Rlimit struct {
	Soft uint64 `json:"soft"`
	Hard uint64 `json:"hard"`
}

// Unlimited means no limit, the kernel's RLIM_INFINITY.
const Unlimited uint64 = math.MaxUint64

// RlimitNames are the kernel's limits, in lower case and without RLIMIT_.
//
// Linux ignores rss and locks, and exempts root from nproc and memlock.
var RlimitNames = []string{"as", "core", "cpu", "data", "fsize", "locks", "memlock", "msgqueue",
	"nice", "nofile", "nproc", "rss", "rtprio", "rttime", "sigpending", "stack"}

// RlimitInBytes reports whether a limit may be written as 8MB.
func RlimitInBytes(name string) bool {
	return slices.Contains([]string{"as", "core", "data", "fsize", "memlock", "rss", "stack"}, name)
}

// DefaultRlimits returns the limits of a process that sets none: those that systemd
// gives to a service, and the kernel's where systemd has none. They were not
// requested, so they are reduced to the hard limit of the user who starts the task if
// that is lower, which is not a failure.
//
//   - nofile 1024, which the process may raise up to 524288: programs that use
//     select(2) break beyond 1024, and those that need more can raise it;
//   - core 0, which may be raised up to unlimited: a crash leaves no unwanted dump;
//   - memlock 8 MB, stack 8 MB (may be raised up to unlimited), msgqueue 800 KB;
//   - nice 0 and rtprio 0: no process raises its own priority;
//   - everything else unlimited.
//
// nproc and sigpending are absent and stay unchanged: the kernel derives them from the
// machine's memory, and they count everything that a user runs on the machine, in all
// tasks. Resources.Pids limits a task.
func DefaultRlimits() map[string]Rlimit {
	all := func(n uint64) Rlimit { return Rlimit{n, n} }
	return map[string]Rlimit{
		"as": all(Unlimited), "cpu": all(Unlimited), "data": all(Unlimited), "fsize": all(Unlimited),
		"locks": all(Unlimited), "rss": all(Unlimited), "rttime": all(Unlimited),
		"core": {0, Unlimited}, "stack": {8 << 20, Unlimited},
		"memlock": all(8 << 20), "msgqueue": all(819200),
		"nice": all(0), "rtprio": all(0),
		"nofile": {1024, 524288},
	}
}

// ParseRlimit reads "unlimited", a whole number, or, for a limit in bytes, a size.
func ParseRlimit(name, text string) (uint64, error) {
	if text == "unlimited" {
		return Unlimited, nil
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return n, nil
	}
	if n, err := ParseSize(text); err == nil && n >= 0 && (RlimitInBytes(name) || isInteger(text)) {
		return uint64(n), nil
	}
	if RlimitInBytes(name) {
		return 0, fmt.Errorf("invalid limit %s: expected a size (8388608, 8MB) or unlimited", Quote(text))
	}
	return 0, fmt.Errorf("invalid limit %s: expected an integer or unlimited", Quote(text))
}

func isInteger(text string) bool {
	f, err := strconv.ParseFloat(text, 64)
	return err == nil && f == math.Trunc(f)
}

// rlimitValue is the JSON form of a soft or hard limit: a number or "unlimited".
type rlimitValue uint64

func (v rlimitValue) MarshalJSON() ([]byte, error) {
	if uint64(v) == Unlimited {
		return []byte(`"unlimited"`), nil
	}
	return strconv.AppendUint(nil, uint64(v), 10), nil
}

func (v *rlimitValue) UnmarshalJSON(data []byte) error {
	text, err := scalarText(data)
	if err != nil {
		return fmt.Errorf("read a limit: %w", err)
	}
	n, err := ParseRlimit("", text)
	*v = rlimitValue(n)
	return err
}

// MarshalJSON writes both numbers.
func (r Rlimit) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Soft rlimitValue `json:"soft"`
		Hard rlimitValue `json:"hard"`
	}{rlimitValue(r.Soft), rlimitValue(r.Hard)})
}

// UnmarshalJSON accepts what MarshalJSON writes, and one number for both.
func (r *Rlimit) UnmarshalJSON(data []byte) error {
	var both rlimitValue
	if both.UnmarshalJSON(data) == nil {
		*r = Rlimit{uint64(both), uint64(both)}
		return nil
	}
	var pair struct {
		Soft rlimitValue `json:"soft"`
		Hard rlimitValue `json:"hard"`
	}
	if err := json.Unmarshal(data, &pair); err != nil {
		return err
	}
	*r = Rlimit{uint64(pair.Soft), uint64(pair.Hard)}
	return nil
}

// RlimitNumber returns the kernel's number of a limit of RlimitNames, or -1 if there
// is no such limit. The numbers are the generic ones of
// include/uapi/asm-generic/resource.h, which hold on all platforms for which Dewar is
// built.
func RlimitNumber(name string) int {
	return slices.Index([]string{"cpu", "fsize", "data", "stack", "core", "rss", "nproc", "nofile",
		"memlock", "as", "locks", "sigpending", "msgqueue", "nice", "rtprio", "rttime"}, name)
}
