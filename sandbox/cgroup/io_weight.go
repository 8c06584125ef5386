package cgroup

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

const (
	defaultIOWeight = 100
	maxBFQWeight    = 1000
)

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
	if weight == 0 {
		weight = defaultIOWeight
	}
	for _, name := range files {
		want := itoa(weightFor(name, weight))
		current, err := readFile(dir + "/" + name)
		first, _, _ := strings.Cut(current, "\n")
		if err == nil && strings.TrimPrefix(first, "default ") != want {
			err = writeFile(dir+"/"+name, want)
		}
		if ignoreRemoved(err) != nil {
			return err
		}
	}
	return nil
}

// weightFor converts a weight to the scale of a file. CFQ's default is 500.
func weightFor(name string, weight int) int64 {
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
	device, err := deviceOf(l.IOPath)
	if err != nil {
		return []Unapplied{{Resource: IOWeight, Reason: "the sandbox is not on a block device"}}
	}
	disks := underlyingDisks(device)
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
