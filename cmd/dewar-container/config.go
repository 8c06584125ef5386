//go:build linux && cgo

package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/opencontainers/cgroups"
	devices "github.com/opencontainers/cgroups/devices/config"
	"github.com/opencontainers/runc/libcontainer/configs"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
)

// config returns the configuration for libcontainer. It does not include the file
// tree, which is already prepared on the stage, or the control group, in which the run
// already is.
func (s *stage) config(shared *sharing) (*configs.Config, error) {
	iso := s.w.Isolation
	umask := uint32(s.w.Umask)
	c := &configs.Config{
		Rootfs:          s.finalRoot(),
		Mounts:          s.mounts(),
		Namespaces:      append(configs.Namespaces{{Type: configs.NEWNS}}, shared.namespaces...),
		Capabilities:    capabilitySets(s.w),
		NoNewPrivileges: s.w.NoNewPrivs,
		Umask:           &umask,
		MaskPaths:       append(append([]string(nil), masked...), iso.Hidden...),
		ReadonlyPaths:   append([]string(nil), readOnly...),
		RootPropagation: unix.MS_SLAVE | unix.MS_REC,
		NoNewKeyring:    true,
		// libcontainer leaves the control groups unchanged if they are read-only and
		// it is told that it runs rootless.
		RootlessCgroups: true,
		Cgroups:         &cgroups.Cgroup{Name: "dewar-container", Rootless: true, Resources: &cgroups.Resources{}},
	}
	if u := s.w.Users; u != nil {
		c.UIDMappings, c.GIDMappings = idMap(u.UIDs), idMap(u.GIDs)
	}
	if iso.PID == task.Private {
		c.Namespaces.Add(configs.NEWPID, "")
	}
	if shared.made[configs.NEWUTS] {
		c.Hostname = iso.Hostname
	}
	if shared.made[configs.NEWNET] {
		c.Networks = []*configs.Network{{Type: "loopback"}}
		if iso.Network == task.NetworkPrivate { // as in Docker, any user may listen at port 80
			c.Sysctl = map[string]string{"net.ipv4.ip_unprivileged_port_start": "0"}
		}
	}
	if s.ownRoot() {
		c.Devices = ownDevices()
	}
	for _, path := range iso.ReadOnly {
		if s.libcontainers(path) {
			c.ReadonlyPaths = append(c.ReadonlyPaths, path)
		}
	}
	if iso.Seccomp != task.SeccompNone {
		filter, err := defaultFilter(boundOf(s.w))
		if err != nil {
			return nil, fmt.Errorf("make the seccomp filter: %w", err)
		}
		c.Seccomp = filter
	}
	return c, nil
}

// These paths of /proc and /sys reveal information about the machine or change it.
// They are the ones that other container engines also mask or make read-only.
var (
	masked = []string{"/proc/acpi", "/proc/asound", "/proc/interrupts", "/proc/kcore", "/proc/keys", "/proc/latency_stats",
		"/proc/timer_list", "/proc/timer_stats", "/proc/sched_debug", "/proc/scsi", "/sys/firmware", "/sys/devices/virtual/powercap"}
	readOnly = []string{"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"}
)

const closed = unix.MS_NOSUID | unix.MS_NOEXEC | unix.MS_NODEV

// mounts returns the kernel's file systems that the tree needs.
func (s *stage) mounts() []*configs.Mount {
	var all []*configs.Mount
	add := func(device, target string, flags int, data string) {
		all = append(all, &configs.Mount{Source: device, Device: device, Destination: target, Flags: flags, Data: data})
	}
	bindMachine := func(target string) {
		if _, err := os.Stat(target); err == nil {
			all = append(all, &configs.Mount{Source: target, Device: "bind", Destination: target, Flags: unix.MS_BIND | unix.MS_REC})
		}
	}
	// A private root may not mount what shows a namespace of the machine.
	addOrBind := func(own bool, device, target string, flags int) {
		if own || s.w.Users == nil {
			add(device, target, flags, "")
		} else {
			bindMachine(target)
		}
	}
	if s.ownRoot() || s.w.Isolation.PID == task.Private {
		addOrBind(s.w.Isolation.PID == task.Private, "proc", "/proc", closed)
	}
	if !s.ownRoot() {
		// Declare /dev as a bind mount. Otherwise libcontainer would create its
		// devices in the machine's own /dev and replace what is there.
		dev := filepath.Join(s.finalRoot(), "dev")
		all = append(all, &configs.Mount{Source: dev, Device: "bind", Destination: "/dev", Flags: unix.MS_BIND | unix.MS_REC})
	}
	if s.ownRoot() {
		addOrBind(s.w.Isolation.Network != task.NetworkHost, "sysfs", "/sys", closed|unix.MS_RDONLY)
		if s.w.Image != "" && (s.w.Users == nil || s.w.Isolation.Network != task.NetworkHost) {
			bindMachine("/sys/fs/cgroup") // a new sysfs has none, and runtimes look for their limits there
		}
		add("tmpfs", "/dev", unix.MS_NOSUID|unix.MS_STRICTATIME, "mode=755,size=64k")
		add("devpts", "/dev/pts", unix.MS_NOSUID|unix.MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620,gid=5")
	}
	if s.ownRoot() || s.w.Isolation.IPC == task.Private && s.has("/dev/mqueue") {
		addOrBind(s.w.Isolation.IPC == task.Private, "mqueue", "/dev/mqueue", closed)
	}
	return append(all, s.libcontainerMounts...)
}

// ownDevices returns the devices for a task with its own root file system.
func ownDevices() []*devices.Device {
	list := []struct {
		path         string
		major, minor int64
	}{{"/dev/null", 1, 3}, {"/dev/zero", 1, 5}, {"/dev/full", 1, 7}, {"/dev/random", 1, 8}, {"/dev/urandom", 1, 9}, {"/dev/tty", 5, 0}}
	var out []*devices.Device
	for _, d := range list {
		out = append(out, &devices.Device{
			Path: d.path, FileMode: 0o666,
			Rule: devices.Rule{Type: devices.CharDevice, Major: d.major, Minor: d.minor, Permissions: "rwm", Allow: true},
		})
	}
	return out
}
