//go:build linux && cgo

package runtime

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

// config returns the libcontainer configuration. It covers neither the file tree, which has
// already been staged, nor the cgroup, which the run has already joined.
func (s *stage) config(shared *sharedNamespaces) (*configs.Config, error) {
	iso := s.setup.Isolation
	umask := uint32(s.setup.Umask)
	c := &configs.Config{
		Rootfs:          s.finalRoot(),
		Mounts:          s.mounts(),
		Namespaces:      append(configs.Namespaces{{Type: configs.NEWNS}}, shared.namespaces...),
		Capabilities:    capabilitySets(s.setup),
		NoNewPrivileges: s.setup.NoNewPrivs,
		Umask:           &umask,
		MaskPaths:       append(append([]string(nil), maskedPaths...), iso.Hidden...),
		ReadonlyPaths:   append([]string(nil), readOnlyPaths...),
		RootPropagation: unix.MS_SLAVE | unix.MS_REC,
		NoNewKeyring:    true, // libcontainer would join one by ContainerID; see protocol.Spec.NewKeyring
		// libcontainer leaves cgroups alone only if they are read-only and it runs in rootless
		// mode.
		RootlessCgroups: true,
		Cgroups:         &cgroups.Cgroup{Name: "dewar-container", Rootless: true, Resources: &cgroups.Resources{}},
	}
	if u := s.setup.Users; u != nil {
		c.UIDMappings, c.GIDMappings = idMap(u.UIDs), idMap(u.GIDs)
	}
	if iso.PID == task.Private {
		c.Namespaces.Add(configs.NEWPID, "")
	}
	if shared.created[configs.NEWUTS] {
		c.Hostname = iso.Hostname
	}
	if shared.created[configs.NEWNET] {
		c.Networks = []*configs.Network{{Type: "loopback"}}
		if iso.Network == task.NetworkPrivate { // as in Docker, any user may listen on port 80
			c.Sysctl = map[string]string{"net.ipv4.ip_unprivileged_port_start": "0"}
		}
	}
	if s.hasOwnRoot() {
		c.Devices = defaultDevices()
	}
	for _, path := range iso.ReadOnly {
		if s.managedByLibcontainer(path) {
			c.ReadonlyPaths = append(c.ReadonlyPaths, path)
		}
	}
	if iso.Seccomp != task.SeccompNone {
		filter, err := defaultFilter(boundingCapabilities(s.setup))
		if err != nil {
			return nil, fmt.Errorf("create seccomp filter: %w", err)
		}
		c.Seccomp = filter
	}
	return c, nil
}

// These paths in /proc and /sys expose or modify host state. Other container engines mask them
// or make them read-only too.
var (
	maskedPaths = []string{"/proc/acpi", "/proc/asound", "/proc/interrupts", "/proc/kcore", "/proc/keys", "/proc/latency_stats",
		"/proc/timer_list", "/proc/timer_stats", "/proc/sched_debug", "/proc/scsi", "/sys/firmware", "/sys/devices/virtual/powercap"}
	readOnlyPaths = []string{"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"}
)

const restrictedMountFlags = unix.MS_NOSUID | unix.MS_NOEXEC | unix.MS_NODEV

// mounts returns the kernel file systems to mount in the tree.
func (s *stage) mounts() []*configs.Mount {
	var mounts []*configs.Mount
	add := func(device, target string, flags int, data string) {
		mounts = append(mounts, &configs.Mount{Source: device, Device: device, Destination: target, Flags: flags, Data: data})
	}
	bindHost := func(target string) {
		if _, err := os.Stat(target); err == nil {
			mounts = append(mounts, &configs.Mount{Source: target, Device: "bind", Destination: target, Flags: unix.MS_BIND | unix.MS_REC})
		}
	}
	// Root in a user namespace may not mount a file system that exposes a host namespace.
	addOrBind := func(private bool, device, target string, flags int) {
		if private || s.setup.Users == nil {
			add(device, target, flags, "")
		} else {
			bindHost(target)
		}
	}
	if s.hasOwnRoot() || s.setup.Isolation.PID == task.Private {
		addOrBind(s.setup.Isolation.PID == task.Private, "proc", "/proc", restrictedMountFlags)
	}
	if !s.hasOwnRoot() {
		// Declare /dev as a bind mount. Otherwise libcontainer would create its devices in the
		// host's /dev and replace the existing ones.
		dev := filepath.Join(s.finalRoot(), "dev")
		mounts = append(mounts, &configs.Mount{Source: dev, Device: "bind", Destination: "/dev", Flags: unix.MS_BIND | unix.MS_REC})
	}
	if s.hasOwnRoot() {
		addOrBind(s.setup.Isolation.Network != task.NetworkHost, "sysfs", "/sys", restrictedMountFlags|unix.MS_RDONLY)
		if s.setup.Image != "" && (s.setup.Users == nil || s.setup.Isolation.Network != task.NetworkHost) {
			bindHost("/sys/fs/cgroup") // a new sysfs has no cgroups, and language runtimes read their limits there
		}
		add("tmpfs", "/dev", unix.MS_NOSUID|unix.MS_STRICTATIME, "mode=755,size=64k")
		add("devpts", "/dev/pts", unix.MS_NOSUID|unix.MS_NOEXEC, "newinstance,ptmxmode=0666,mode=0620,gid=5")
	}
	if s.hasOwnRoot() || s.setup.Isolation.IPC == task.Private && s.pathExists("/dev/mqueue") {
		addOrBind(s.setup.Isolation.IPC == task.Private, "mqueue", "/dev/mqueue", restrictedMountFlags)
	}
	return append(mounts, s.libcontainerMounts...)
}

// defaultDevices returns the devices for a task with its own root file system.
func defaultDevices() []*devices.Device {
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
