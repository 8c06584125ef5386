package cgroup

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

// DefaultIOWeight is the weight of a cgroup that sets none.
const DefaultIOWeight = 100

const maxBFQWeight = 1000

// The files that hold an I/O weight. Each exists only if the kernel has the code that reads it:
// iocost (since 5.4), BFQ (since 4.12) or CFQ (before 5.0).
var (
	ioWeightFilesV2 = []string{"io.weight", "io.bfq.weight"}
	ioWeightFilesV1 = []string{"blkio.bfq.weight", "blkio.weight"}
)

func ioWeightSetting(l Limits, files []string) setting {
	return setting{resource: IOWeight, requested: l.IOWeight > 0, force: true,
		write: func(dir string) error { return writeIOWeight(dir, files, l.IOWeight) }}
}

// writeIOWeight writes a weight, or the default for 0, to all of the files that exist, because
// each disk can have a different scheduler. Tree.Unenforced finds out whether any is read.
func writeIOWeight(dir string, files []string, weight int) error {
	for _, name := range files {
		has, err := hasIOWeight(dir, name, weight)
		if err == nil && !has {
			err = writeFile(dir+"/"+name, itoa(weightFor(name, weight)))
		}
		if ignoreRemoved(err) != nil {
			return err
		}
	}
	return nil
}

// setIOWeight is Limit for Limits.IOWeight alone. It ignores a missing controller, which Limit
// reports for task/.
func (g Group) setIOWeight(weight int) error {
	settings, dir, err := g.settings("io", Limits{IOWeight: weight})
	if err == nil {
		err = settings[0].apply(dir) // the others are the rates
	}
	if err != nil && !isUnavailable(err) {
		return fmt.Errorf("set the I/O weight of cgroup %s: %w", g, err)
	}
	return nil
}

// ParentHasIOWeight reports whether the parent cgroup has an I/O weight for the disk of diskPath.
// It is true if the parent has no v2 file for that weight.
func (t *Tree) ParentHasIOWeight(weight int, diskPath string) bool {
	file := "io.weight"
	if weight > 0 {
		disks, _ := disksOf(diskPath) // Unenforced reports a path without a disk
		if slices.ContainsFunc(disks, hasWeightedScheduler) && !slices.ContainsFunc(disks, t.usesIOCost) {
			file = "io.bfq.weight"
		}
	}
	has, err := hasIOWeight(t.Parent("io").Dir, file, weight)
	return has || isRemoved(err)
}

// hasIOWeight reports whether a file has a weight, or the default for 0.
func hasIOWeight(dir, name string, weight int) (bool, error) {
	current, err := readFile(dir + "/" + name)
	first, _, _ := strings.Cut(current, "\n")
	return strings.TrimPrefix(first, "default ") == itoa(weightFor(name, weight)), err
}

// weightFor converts a weight to the scale of a file. CFQ's default is 500.
//
// BFQ counts at most 1000.
func weightFor(name string, weight int) int64 {
	if weight == 0 {
		weight = DefaultIOWeight
	}
	switch name {
	case "io.weight":
		return int64(weight)
	case "blkio.weight":
		return clamp(float64(weight)*5, 10, 1000)
	default:
		return clamp(float64(weight), 1, maxBFQWeight)
	}
}

// unenforcedIOWeight checks whether the disk of l.IOPath divides its time by weight.
func (t *Tree) unenforcedIOWeight(l Limits) []Unapplied {
	disks, err := disksOf(l.IOPath)
	if err != nil {
		return []Unapplied{{Resource: IOWeight, Reason: "the sandbox is not on a block device"}}
	}
	switch {
	case slices.ContainsFunc(disks, t.usesIOCost):
		return nil
	case !slices.ContainsFunc(disks, hasWeightedScheduler):
		needed := "the BFQ scheduler or iocost"
		if t.Task().v1("blkio") != "" {
			needed = "the BFQ scheduler"
		}
		return []Unapplied{{Resource: IOWeight, Reason: fmt.Sprintf("disk %s does not use %s", diskName(disks[len(disks)-1]), needed)}}
	case l.IOWeight > maxBFQWeight:
		return []Unapplied{{Resource: IOWeight, Partial: true, Reason: fmt.Sprintf("the disk's scheduler counts at most %d", maxBFQWeight)}}
	}
	return nil
}

// NeedsDefaultIOWeight reports whether processes without a weight must be given DefaultIOWeight,
// so that they have a v1 cgroup. Otherwise BFQ weighs each of their threads separately, and at
// first 12 times as high as a cgroup.
func (t *Tree) NeedsDefaultIOWeight(diskPath string) bool {
	if t.Task().v1("blkio") == "" {
		return false
	}
	disks, _ := disksOf(diskPath) // without a disk, no weight counts
	return slices.ContainsFunc(disks, hasWeightedScheduler)
}

// disksOf returns the underlyingDisks of a path.
func disksOf(name string) ([]string, error) {
	device, err := deviceOf(name)
	if err != nil {
		return nil, err
	}
	return underlyingDisks(device), nil
}

// underlyingDisks returns a disk and, if it is a virtual one such as a logical volume, the disks
// below it, whose schedulers see its requests.
func underlyingDisks(device string) []string {
	disks := []string{device}
	dir := path.Join(blockDevices, device, "slaves")
	entries, _ := os.ReadDir(dir) // a disk without the directory has none
	for _, entry := range entries {
		number, err := readFile(path.Join(dir, entry.Name(), "dev"))
		if err == nil {
			number, err = wholeDisk(number, blockDevices)
		}
		if err == nil {
			disks = append(disks, underlyingDisks(number)...)
		}
	}
	return disks
}

// diskName returns a name such as sda, or the device number if that is unknown.
func diskName(device string) string {
	target, err := os.Readlink(path.Join(blockDevices, device))
	if err != nil {
		return device
	}
	return path.Base(target)
}

func hasWeightedScheduler(device string) bool {
	schedulers, _ := readFields(path.Join(blockDevices, device, "queue/scheduler")) // virtual disks may have no such file
	return slices.Contains(schedulers, "[bfq]") || slices.Contains(schedulers, "[cfq]")
}

// usesIOCost reports whether iocost is enabled for a disk. That is configured in the root cgroup.
// If a cgroup namespace hides the root, the statistics of a cgroup that has used the disk show it.
func (t *Tree) usesIOCost(device string) bool {
	if t.location.Unified == "" || t.Task().v1("blkio") != "" {
		return false
	}
	top := path.Dir(t.location.Unified)
	for exists(path.Dir(top) + "/cgroup.controllers") {
		top = path.Dir(top)
	}
	file, marker := "io.cost.qos", " enable=1"
	if !isRoot(top) {
		file, marker = "io.stat", " cost.usage="
	}
	text, _ := readFile(top + "/" + file) // missing without iocost
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, device+" ") {
			return strings.Contains(line, marker)
		}
	}
	return false
}
