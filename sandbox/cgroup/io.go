package cgroup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// ioV2 writes io.max, since 4.5 (with BLK_DEV_THROTTLING), and the weight.
func ioV2(l Limits) []setting {
	settings := []setting{ioWeightSetting(l, ioWeightFilesV2)}
	if l.IORead == 0 && l.IOWrite == 0 {
		return append(settings, setting{resource: IORead, file: "io.max",
			force: true, write: func(dir string) error { return clearIOMax(dir + "/io.max") }})
	}
	resource := IORead
	if l.IORead == 0 {
		resource = IOWrite
	}
	return append(settings, setting{resource: resource, requested: true, file: "io.max",
		force: true, write: func(dir string) error { return writeIOMax(dir, l) }})
}

func writeIOMax(dir string, l Limits) error {
	device, err := deviceOf(l.IOPath)
	if err != nil {
		return err
	}
	return writeFile(dir+"/io.max", fmt.Sprintf("%s rbps=%s wbps=%s", device, formatLimit(l.IORead), formatLimit(l.IOWrite)))
}

// clearIOMax removes the limits of all devices.
func clearIOMax(file string) error {
	text, err := readFile(file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(text) {
		device, _, _ := strings.Cut(line, " ")
		if err := writeFile(file, device+" rbps=max wbps=max"); err != nil {
			return err
		}
	}
	return nil
}

// The v1 files with rate limits, which exist where the kernel was built with BLK_DEV_THROTTLING.
const (
	readThrottleV1  = "blkio.throttle.read_bps_device"
	writeThrottleV1 = "blkio.throttle.write_bps_device"
)

// ioV1 writes the rate limits and the weight.
//
// A process with its own io gets a cgroup with the task's rates. If the task has rates, the
// weights of such processes count only against each other.
func ioV1(l Limits) []setting {
	if !l.hasIO() { // such a leaf has no cgroup here, and its processes are in the task's
		l.TaskIORead = 0
		l.TaskIOWrite = 0
	}
	return []setting{
		ioWeightSetting(l, ioWeightFilesV1),
		throttleV1(IORead, l.IORead, l.TaskIORead, l.IOPath, readThrottleV1),
		throttleV1(IOWrite, l.IOWrite, l.TaskIOWrite, l.IOPath, writeThrottleV1),
	}
}

// throttleV1 writes the lower of two rates, because a v1 limit does not apply to child cgroups.
func throttleV1(resource Resource, own, inherited int64, diskPath, file string) setting {
	rate := own
	if own == 0 || (inherited > 0 && inherited < own) {
		rate = inherited
	}
	return setting{resource: resource, requested: own > 0, file: file,
		force: true,
		write: func(dir string) error {
			if rate == 0 {
				return clearThrottleV1(dir + "/" + file)
			}
			device, err := deviceOf(diskPath)
			if err != nil {
				return err
			}
			return writeFile(dir+"/"+file, device+" "+itoa(rate))
		}}
}

func clearThrottleV1(file string) error {
	text, err := readFile(file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(text) {
		device, _, _ := strings.Cut(line, " ")
		if err := writeFile(file, device+" 0"); err != nil {
			return err
		}
	}
	return nil
}

// unenforcedIORates checks the rate limits in l.
func (t *Tree) unenforcedIORates(l Limits) (found []Unapplied) {
	add := func(resource Resource, reason string) {
		found = append(found, Unapplied{Resource: resource, Reason: reason, Partial: true})
	}
	if t.Task().v1("blkio") == "" {
		if l.IOWrite > 0 && !t.hasMemoryV2() { // writeback is charged to the cgroup that owns the page
			add(IOWrite, "buffered writes are not limited without the memory controller of cgroup v2")
		}
		return found
	}
	if l.IOWrite > 0 {
		add(IOWrite, "cgroup v1 does not limit buffered writes")
	}
	if l.hasIO() && (l.TaskIORead > 0 || l.TaskIOWrite > 0) {
		add("io", "cgroup v1 applies the task's I/O limits to this process separately, so the total can exceed them")
	}
	return found
}

func (t *Tree) hasMemoryV2() bool {
	controllers, err := readFields(path.Dir(t.location.Unified) + "/cgroup.controllers")
	return err == nil && slices.Contains(controllers, "memory")
}

func (l Limits) hasIO() bool { return l.IOWeight > 0 || l.IORead > 0 || l.IOWrite > 0 }

// blockDevices has a directory for each block device, named major:minor.
const blockDevices = "/sys/dev/block"

// deviceOf returns the major:minor of the whole disk that holds a path's file system or, for a
// block device, that contains the device. The kernel throttles only whole disks, not
// partitions.
func deviceOf(name string) (string, error) {
	if name == "" {
		return "", errors.New("find the disk to limit: no path specified")
	}
	var st unix.Stat_t
	if err := unix.Stat(name, &st); err != nil {
		return "", fmt.Errorf("find the disk of %s: %w", name, err)
	}
	number := uint64(st.Dev)
	if st.Mode&unix.S_IFMT == unix.S_IFBLK {
		number = uint64(st.Rdev)
	}
	if unix.Major(number) == 0 { // btrfs and others use anonymous device numbers
		var err error
		if number, err = backingDevice(name, number); err != nil {
			return "", err
		}
	}
	return wholeDisk(fmt.Sprintf("%d:%d", unix.Major(number), unix.Minor(number)), blockDevices)
}

// backingDevice returns the block device that is mounted with the given anonymous device
// number.
func backingDevice(name string, number uint64) (uint64, error) {
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		return 0, fmt.Errorf("find the disk of %s: %w", name, err)
	}
	want := fmt.Sprintf("%d:%d", unix.Major(number), unix.Minor(number))
	for _, m := range mounts {
		if unix.Mkdev(uint32(m.Major), uint32(m.Minor)) != number || !strings.HasPrefix(m.Source, "/dev/") {
			continue
		}
		var st unix.Stat_t
		if err := unix.Stat(m.Source, &st); err == nil && st.Mode&unix.S_IFMT == unix.S_IFBLK {
			return uint64(st.Rdev), nil
		}
	}
	return 0, fmt.Errorf("find the disk of %s: its file system (device %s) has no block device: %w", name, want, errors.ErrUnsupported)
}

func wholeDisk(device, sys string) (string, error) {
	dir := path.Join(sys, device)
	if _, err := os.Stat(dir + "/partition"); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return device, nil
		}
		return "", fmt.Errorf("find the disk of device %s: %w", device, err)
	}
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return "", fmt.Errorf("find the disk of device %s: %w", device, err)
	}
	text, err := os.ReadFile(path.Join(path.Dir(resolved), "dev"))
	if err != nil {
		return "", fmt.Errorf("find the disk of device %s: %w", device, err)
	}
	return string(bytes.TrimSpace(text)), nil
}
