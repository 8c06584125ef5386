package task

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Attributes are the settings, other than the command, with which a process is started. Process
// attributes override task attributes, which override the defaults; nothing is inherited from
// the program that starts the task. RlimitsOf, NiceOf, OOMScoreAdjOf, UmaskOf, CwdOf and
// ImageOf return the effective values.
//
// If a requested attribute cannot be applied, the process fails to start. Only root can lower a
// nice value or an OOM score adjustment, or raise a hard limit.
type Attributes struct {
	Rlimits     map[string]Rlimit `json:"rlimits,omitempty"`       // keys are from RlimitNames
	Nice        *int              `json:"nice,omitempty"`          // -20 to 19; 19 is the lowest priority
	OOMScoreAdj *int              `json:"oom_score_adj,omitempty"` // -1000 to 1000; 1000 is killed first
	Umask       *Umask            `json:"umask,omitempty"`

	// Cwd is the working directory; empty: the sandbox. In a file it may be relative to
	// that file. A launch has made it absolute, as the process sees it.
	Cwd string `json:"cwd,omitempty" since:"2" secret:"no"`

	// Image supplies the process's files, environment and user. It is a registry reference, or
	// the path of an archive or an OCI layout. Empty means no image.
	Image string `json:"image,omitempty" since:"2" secret:"image"`
}

const (
	// DefaultNice is the kernel's default.
	DefaultNice = 0
	// DefaultOOMScoreAdj makes the OOM killer prefer a task's processes to Dewar's own.
	DefaultOOMScoreAdj = 100
	// DefaultUmask lets only the owner write.
	DefaultUmask Umask = 0o022
)

// RlimitsOf returns the resource limits, setrlimit(2), for the runs of a process, by
// name. A limit of the process overrides one of the task, which overrides
// DefaultRlimits.
func (t Task) RlimitsOf(p Process) map[string]Rlimit {
	limits := DefaultRlimits()
	maps.Copy(limits, t.Rlimits)
	maps.Copy(limits, p.Rlimits)
	return limits
}

// NiceOf returns the nice value for the runs of a process.
func (t Task) NiceOf(p Process) int { return valueOrDefault(p.Nice, t.Nice, DefaultNice) }

// OOMScoreAdjOf returns the value of oom_score_adj, proc(5), for the runs of a
// process.
func (t Task) OOMScoreAdjOf(p Process) int {
	return valueOrDefault(p.OOMScoreAdj, t.OOMScoreAdj, DefaultOOMScoreAdj)
}

// UmaskOf returns the umask for the runs of a process.
func (t Task) UmaskOf(p Process) Umask { return valueOrDefault(p.Umask, t.Umask, DefaultUmask) }

// WithUmasksOf returns t with its umasks written as in other, wherever that does not change their
// effect. A file that only spells out the default, or omits it, is then no different.
func (t Task) WithUmasksOf(other Task) Task {
	if t.UmaskOf(Process{}) != other.UmaskOf(Process{}) {
		return t
	}
	t.Umask = other.Umask
	byName := make(map[string]Process, len(other.Processes))
	for _, p := range other.Processes {
		byName[p.Name] = p
	}
	t.Processes = slices.Clone(t.Processes)
	for i, p := range t.Processes {
		if same, ok := byName[p.Name]; ok && t.UmaskOf(p) == other.UmaskOf(same) {
			t.Processes[i].Umask = same.Umask
		}
	}
	return t
}

// CwdOf returns the working directory for the runs of a process, "" for the sandbox.
func (t Task) CwdOf(p Process) string { return cmp.Or(p.Cwd, t.Cwd) }

// ImageOf returns the name of the image for the runs of a process, "" for none.
func (t Task) ImageOf(p Process) string { return cmp.Or(p.Image, t.Image) }

func valueOrDefault[T any](own, task *T, fallback T) T {
	switch {
	case own != nil:
		return *own
	case task != nil:
		return *task
	}
	return fallback
}

// Umask is the set of permission bits that new files do not get, 0 to 0777. In files
// and in JSON it is written in octal, with or without leading zeros.
type Umask uint32

// ParseUmask reads octal digits: "22", "022", "0027", "0o27".
func ParseUmask(text string) (Umask, error) {
	n, err := strconv.ParseUint(strings.TrimPrefix(text, "0o"), 8, 32)
	if err != nil || n > 0o777 {
		return 0, fmt.Errorf("invalid umask %s: expected three octal digits from 000 to 777 (example: 027)", Quote(text))
	}
	return Umask(n), nil
}

// String returns four octal digits: "0027".
func (u Umask) String() string { return fmt.Sprintf("%04o", uint32(u)) }

// MarshalText returns the same text as String.
func (u Umask) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// UnmarshalJSON accepts octal digits, with or without quotes.
func (u *Umask) UnmarshalJSON(data []byte) error {
	text, err := scalarText(data)
	if err != nil {
		return fmt.Errorf("read a umask: %w", err)
	}
	*u, err = ParseUmask(text)
	return err
}
