package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// Limits holds the limits of a cgroup. A zero field means unlimited: Limit removes an existing
// limit.
type Limits struct {
	CPU     float64 // cores; relative share under contention. 1 = 1024 shares (v1) = weight 100 (v2)
	CPUHard float64 // cores; upper bound
	RAM     int64   // bytes, page cache included
	RAMSoft int64   // bytes; above this the kernel reclaims memory and throttles the cgroup (v2: memory.high)
	Swap    *int64  // bytes in addition to RAM; nil: the kernel's default
	Pids    int64   // processes and threads

	// CPUBurst lets the cgroup save up one period of CPUHard, if the kernel supports that. Otherwise a
	// quota that repeats the parent's often runs out first, because their periods are not aligned,
	// and the parent counts as little as a third of the throttling.
	CPUBurst bool

	IOWeight int    // 1 to 10000, 100 is the kernel's default
	IORead   int64  // bytes/s, for the device that holds IOPath
	IOWrite  int64  // bytes/s, for the same device
	IOPath   string // a file, a directory or a block device; required with IORead and IOWrite

	// TaskIORead and TaskIOWrite are the task's rates, for a leaf. v1 does not inherit them.
	TaskIORead, TaskIOWrite int64

	CPUSet   string // "0-3,7"
	OOMGroup bool   // an OOM kill kills the whole cgroup

	// Defaults marks the limits that the user did not request. If the kernel does not support
	// such a limit, it is reported as Unapplied instead of as an error.
	Defaults map[Resource]bool
}

// Resource names a limit as a task file does.
type Resource string

const (
	CPU      Resource = "cpu"
	CPUHard  Resource = "cpu_hard"
	RAM      Resource = "ram"
	RAMSoft  Resource = "ram_soft"
	Swap     Resource = "swap"
	Pids     Resource = "pids"
	IOWeight Resource = "io.weight"
	IORead   Resource = "io.read"
	IOWrite  Resource = "io.write"
	CPUSet   Resource = "cpuset"
	OOMGroup Resource = "oom_group"
)

// isShare reports whether r only divides a resource under contention. Unlike a limit, it promises
// nothing, so a task can run without it.
func (r Resource) isShare() bool { return r == CPU || r == IOWeight }

// BelowUsageError is returned by Limit for a limit below the current usage. The kernel would
// reject it (v1 memory), kill processes (v2 memory), or fail every fork (pids).
type BelowUsageError struct {
	Resource  Resource
	Requested int64
	Used      int64
	File      string
	Cause     error // the kernel's error, if the limit was written
}

func (e *BelowUsageError) Error() string {
	text := fmt.Sprintf("set %s to %d: current usage is %d (%s)", e.Resource, e.Requested, e.Used, e.File)
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

func (e *BelowUsageError) Unwrap() error { return e.Cause }

// setting is a kernel file and its desired value.
type setting struct {
	resource    Resource
	requested   bool // set a limit; otherwise remove it
	file        string
	value       string
	unsupported string // if not empty, why the limit is unsupported

	// matches reports whether the file already has the value. If nil, the text is compared.
	matches func(current string) bool
	// write sets the value if a single write is not enough. If force is set, the current value
	// is not read first.
	write func(dir string) error
	force bool
}

// Limit applies l to the cgroup and its running processes. It is idempotent. If the
// kernel rejects a requested limit, the error names the file, value and errno; a limit below
// the current usage is a *BelowUsageError. Values written before an error remain in effect. A share
// that the host cannot apply is Unapplied.
func (g Group) Limit(l Limits) ([]Unapplied, error) {
	if err := l.validate(); err != nil {
		return nil, fmt.Errorf("limit cgroup %s: %w", g, err)
	}
	if !g.Exists() {
		return nil, fmt.Errorf("limit cgroup %s: %w", g, fs.ErrNotExist)
	}
	var unapplied []Unapplied
	for _, controller := range []string{"cpu", "cpuset", "memory", "io", "pids"} {
		skipped, err := g.limitController(controller, l)
		unapplied = append(unapplied, skipped...)
		if err != nil {
			return unapplied, fmt.Errorf("limit cgroup %s: %w", g, err)
		}
	}
	return unapplied, nil
}

// limitController applies the limits of one controller, on v1 or v2.
func (g Group) limitController(controller string, l Limits) (unapplied []Unapplied, err error) {
	settings, dir, controllerErr := g.settings(controller, l)
	for _, s := range settings {
		err := controllerErr
		if err == nil {
			err = s.apply(dir)
		}
		switch {
		case err == nil:
		case !s.requested && (isUnavailable(err) || controllerErr != nil): // no such limit exists, and none was requested
		case errors.Is(err, errQuotaAboveParent) && l.Defaults[CPUHard]: // the lower quota applies instead
		case isUnavailable(err) && (l.Defaults[s.resource] || s.resource == OOMGroup),
			s.resource.isShare() && (isUnavailable(err) || controllerErr != nil):
			unapplied = append(unapplied, Unapplied{Resource: s.resource, Reason: err.Error(), Default: l.Defaults[s.resource]})
		default:
			return unapplied, fmt.Errorf("%s: %w", s.resource, err)
		}
	}
	limited := slices.ContainsFunc(settings, func(s setting) bool { return s.requested })
	return unapplied, g.syncMembers(v1Name(controller), limited && controllerErr == nil)
}

// settings returns one controller's settings for l and the directory of its files.
// controllerErr is set if the controller is unusable.
func (g Group) settings(controller string, l Limits) (settings []setting, dir string, controllerErr error) {
	files := map[string][2]func(Limits) []setting{
		"cpu":    {cpuV1, cpuV2},
		"cpuset": {cpusetV1, cpusetV2},
		"memory": {memoryV1, memoryV2},
		"io":     {ioV1, ioV2},
		"pids":   {pidsSettings, pidsSettings},
	}[controller]
	groupDir := g.v1(v1Name(controller))
	if groupDir == "" {
		groupDir, files[0] = g.unified(), files[1]
	}
	settings = files[0](l)
	requested := slices.ContainsFunc(settings, func(s setting) bool { return s.requested })
	switch {
	case g.v1(v1Name(controller)) == "" && requested:
		controllerErr = g.ensureController(controller)
	case !exists(groupDir) && requested:
		controllerErr = g.makeIn(v1Name(controller))
	}
	return settings, groupDir, controllerErr
}

// apply writes the value unless the file already has it.
func (s setting) apply(dir string) error {
	if s.unsupported != "" {
		return fmt.Errorf("%s: %w", s.unsupported, errors.ErrUnsupported)
	}
	if !s.force {
		current, err := readFile(dir + "/" + s.file)
		if err != nil {
			return err
		}
		if s.matches == nil && current == s.value || s.matches != nil && s.matches(current) {
			return nil
		}
	}
	if s.write != nil {
		return s.write(dir)
	}
	return writeFile(dir+"/"+s.file, s.value)
}

// isUnavailable reports whether the kernel lacks the limit, as opposed to rejecting the value.
func isUnavailable(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || isNotSupported(err) || errors.Is(err, errors.ErrUnsupported)
}

// validate rejects values that no kernel accepts.
func (l Limits) validate() error {
	for _, s := range []struct {
		what  Resource
		value float64
	}{
		{CPU, l.CPU}, {CPUHard, l.CPUHard}, {RAM, float64(l.RAM)}, {RAMSoft, float64(l.RAMSoft)},
		{Pids, float64(l.Pids)}, {IOWeight, float64(l.IOWeight)}, {IORead, float64(l.IORead)}, {IOWrite, float64(l.IOWrite)},
	} {
		if !(s.value >= 0) {
			return fmt.Errorf("invalid %s %v: must not be negative", s.what, s.value)
		}
	}
	if l.Swap != nil && *l.Swap < 0 {
		return fmt.Errorf("invalid %s %d: must not be negative", Swap, *l.Swap)
	}
	if l.IOWeight > 10000 {
		return fmt.Errorf("invalid %s %d: the maximum is 10000", IOWeight, l.IOWeight)
	}
	return nil
}

// formatLimit formats a limit for any file except those of the v1 memory controller.
func formatLimit(n int64) string {
	if n <= 0 {
		return "max"
	}
	return itoa(n)
}
