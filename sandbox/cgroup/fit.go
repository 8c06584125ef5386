package cgroup

import (
	"errors"
	"fmt"
)

const (
	// fitMargin is the part of a ceiling that FitChecks leaves for the code that other processes execute.
	fitMargin = 2 << 20

	// minFit is the lowest limit that FitChecks sets. It is enough for a shell.
	minFit = 4 << 20

	// maxKernelOverhead is how much of a cgroup's kernel memory, besides page tables, counts as pinned.
	// v1 reports one sum, in which stacks cannot be told from a cache of directory entries of any size.
	maxKernelOverhead = 6 << 20

	pageTableEntrySize = 8
)

// Fit is the result of FitChecks, in bytes. The zero value means that checks/ has no limit.
type Fit struct {
	Limit   int64 // of all commands together
	Ceiling int64 // the ancestor's limit from which Limit was derived
}

// FitChecks limits checks/ to the memory that other processes leave unused below the task's RAM
// ceiling, or that they can swap out. Call it before each command.
// It does nothing unless the memory controller is on v1.
//
// At the ceiling, the kernel kills the largest process, which is usually the server, and a Mesos
// agent destroys the container. At the limit of checks/, only a command dies.
//
// After an error, as when the running commands already use more than the new limit, the old one stays.
//
// This is a best effort. It does not protect a server that grows during a command or holds much
// kernel memory. In particular, the first probe gets its limit before the server has allocated its
// memory.
func (t *Tree) FitChecks() (Fit, error) {
	dir := t.Checks().v1("memory")
	if dir == "" {
		return Fit{}, nil
	}
	file := dir + "/memory.limit_in_bytes"
	ceiling, err := t.Ceiling(RAM)
	if err != nil {
		return Fit{}, err
	}
	if ceiling.Dir == "" { // there may have been one before
		return Fit{}, writeFile(file, formatBytesV1(0))
	}
	usedByOthers, err := readPinnedMemoryOutside(ceiling.Dir, dir)
	if err != nil {
		return Fit{}, err
	}
	unused := int64(ceiling.Limit) + OwnFreeSwap() - usedByOthers
	fit := Fit{Limit: max(unused-fitMargin, minFit), Ceiling: int64(ceiling.Limit)}
	return fit, writeFile(file, itoa(fit.Limit))
}

// readPinnedMemoryOutside returns the pinned memory of a cgroup without one of its descendants. The
// two cannot be read at once, so it fails if the descendant's usage has changed meanwhile.
func readPinnedMemoryOutside(dir, descendant string) (int64, error) {
	const tolerance = fitMargin / 4
	before, beforeErr := readPinnedMemoryV1(descendant)
	all, allErr := readPinnedMemoryV1(dir)
	after, afterErr := readPinnedMemoryV1(descendant)
	if err := errors.Join(beforeErr, allErr, afterErr); err != nil {
		return 0, err
	}
	if max(after-before, before-after) > tolerance {
		return 0, fmt.Errorf("the memory usage of %s is changing", descendant)
	}
	return all - min(before, after), nil
}

// readPinnedMemoryV1 returns the bytes of a cgroup and its descendants that the kernel cannot free
// without swap. Unlike total_rss, that includes tmpfs, and excludes what an allocator has given back
// with MADV_FREE.
func readPinnedMemoryV1(dir string) (int64, error) {
	var user, pageTables int64
	err := withFile(dir+"/memory.stat", func(stat []byte) {
		for _, key := range []string{"total_active_anon", "total_inactive_anon", "total_unevictable"} {
			user += flatValue(stat, key)
		}
		pageTables = flatValue(stat, "total_rss") / pageSize * pageTableEntrySize
	})
	if err != nil {
		return 0, err
	}
	kernel, err := readNumber(dir + "/memory.kmem.usage_in_bytes")
	if isUnavailable(err) {
		return user, nil
	}
	return user + min(kernel, pageTables+maxKernelOverhead), err
}
