package cgroup

import (
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Ceiling is a limit set on an ancestor of the task's cgroup. The kernel accepts a higher limit
// for the task, but the ancestor's still applies.
type Ceiling struct {
	Limit float64 // in the units of Limits
	Dir   string  // the cgroup that sets the limit
}

// Ceiling returns the lowest RAM, CPUHard or Pids limit among the visible ancestors of the
// task's cgroup. An empty Dir means that there is none.
func (t *Tree) Ceiling(resource Resource) (Ceiling, error) {
	controller := map[Resource]string{RAM: "memory", CPUHard: "cpu", Pids: "pids"}[resource]
	dir, read := t.location.V1[controller], limitReadersV1[resource]
	if dir == "" {
		dir, read = t.location.Unified, limitReadersV2[resource]
	}
	if dir == "" {
		return Ceiling{}, nil
	}
	return lowestLimit(path.Dir(dir), read)
}

// OwnRAMCeiling returns the lowest memory limit that applies to this process, even where it may
// not create cgroups. An empty Dir means that there is none.
func OwnRAMCeiling() (Ceiling, error) {
	return lowestOwnMemoryLimit(limitReadersV1[RAM], limitReadersV2[RAM])
}

// OwnFreeSwap returns how many more bytes both the host and the cgroups of this process can swap out.
func OwnFreeSwap() int64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil || info.Freeswap == 0 {
		return 0
	}
	free := int64(info.Freeswap) * int64(info.Unit)
	lowest, err := lowestOwnMemoryLimit(readFreeSwapV1, readFreeSwapV2)
	if err != nil || lowest.Dir == "" {
		return free
	}
	return min(free, int64(lowest.Limit))
}

// lowestOwnMemoryLimit applies lowestLimit to the memory cgroup of this process.
func lowestOwnMemoryLimit(readV1, readV2 func(dir string) (float64, error)) (Ceiling, error) {
	mounts, err := readMounts()
	if err != nil {
		return Ceiling{}, err
	}
	groups, err := readMembership("/proc/self/cgroup")
	if err != nil {
		return Ceiling{}, err
	}
	group, isV1 := groups["memory"]
	read := readV1
	if !isV1 {
		group = groups[UnifiedKey]
		read = readV2
	}
	for _, h := range distinctHierarchies(mounts) {
		hasMemory := (isV1 && slices.Contains(h.controllers, "memory")) || (!isV1 && h.unified)
		if dir, reason := h.dir(group); hasMemory && reason == "" {
			return lowestLimit(dir, read)
		}
	}
	return Ceiling{}, nil
}

// readFreeSwapV1 returns the swap that is left to a cgroup that has reached its RAM limit.
func readFreeSwapV1(dir string) (float64, error) {
	ram, err := readNumber(dir + "/memory.limit_in_bytes")
	if err != nil || ram < 0 {
		return -1, err
	}
	swappiness, err := readNumber(dir + "/memory.swappiness")
	if err != nil || swappiness == 0 { // the kernel then kills rather than swaps
		return 0, err
	}
	combined, err := readNumber(dir + "/memory.memsw.limit_in_bytes")
	if err != nil || combined < 0 {
		return -1, err
	}
	var used int64
	err = withFile(dir+"/memory.stat", func(stat []byte) { used = flatValue(stat, "total_swap") })
	return float64(max(0, combined-ram-used)), err
}

func readFreeSwapV2(dir string) (float64, error) {
	limit, err := readNumber(dir + "/memory.swap.max")
	if err != nil || limit < 0 {
		return -1, err
	}
	used, err := readNumber(dir + "/memory.swap.current")
	return float64(max(0, limit-used)), err
}

// AvailableRAM returns how far the anonymous memory of a cgroup is below its RAM ceiling, in bytes.
// Unlike the page cache, the kernel cannot reclaim that memory without swap.
func (c Ceiling) AvailableRAM() (available int64, err error) {
	err = withFile(c.Dir+"/memory.stat", func(stat []byte) {
		available = int64(c.Limit) - max(flatValue(stat, "anon"), flatValue(stat, "total_rss")) // v2 and v1
	})
	return available, err
}

// lowestLimit returns the lowest limit of a cgroup and its visible ancestors.
func lowestLimit(dir string, read func(dir string) (float64, error)) (lowest Ceiling, err error) {
	for ; exists(dir + "/cgroup.procs"); dir = path.Dir(dir) {
		allowed, err := read(dir)
		if isRemoved(err) { // the root has no limits, nor does a cgroup without the controller
			continue
		}
		if err != nil {
			return Ceiling{}, err
		}
		if allowed >= 0 && (lowest.Dir == "" || allowed < lowest.Limit) {
			lowest = Ceiling{allowed, dir}
		}
	}
	return lowest, nil
}

// limitReadersV1 and limitReadersV2 read the limit of one cgroup; -1 means unlimited.
var (
	limitReadersV1 = map[Resource]func(dir string) (float64, error){RAM: numberReader("memory.limit_in_bytes"), CPUHard: readQuotaV1, Pids: numberReader("pids.max")}
	limitReadersV2 = map[Resource]func(dir string) (float64, error){RAM: numberReader("memory.max"), CPUHard: readQuotaV2, Pids: numberReader("pids.max")}
)

func numberReader(file string) func(string) (float64, error) {
	return func(dir string) (float64, error) {
		n, err := readNumber(dir + "/" + file)
		return float64(n), err
	}
}

func readQuotaV1(dir string) (float64, error) {
	quota, err := readNumber(dir + "/cpu.cfs_quota_us")
	if err != nil || quota < 0 {
		return -1, err
	}
	period, err := readNumber(dir + "/cpu.cfs_period_us")
	return float64(quota) / float64(max(1, period)), err
}

// readQuotaV2 reads "150000 100000", or "max 100000".
func readQuotaV2(dir string) (float64, error) {
	text, err := readFile(dir + "/cpu.max")
	if err != nil {
		return -1, err
	}
	first, second, _ := strings.Cut(text, " ")
	quota, _ := parseNumber([]byte(first))
	period, ok := parseNumber([]byte(second))
	if !ok || quota < 0 {
		return -1, nil
	}
	return float64(quota) / float64(max(1, period)), nil
}
