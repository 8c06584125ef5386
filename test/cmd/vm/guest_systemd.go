package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/containerd/cgroups/v3"
	"golang.org/x/sys/unix"
)

// With the argument serviceCommand, vm runs the job as a service of the guest's systemd. The
// program and the job file are then in serviceDir.
const (
	serviceCommand = "as-service"
	serviceDir     = "/run/dewar-vm"
)

const systemd = "/lib/systemd/systemd"

// machineID keeps systemd from doing the work of a first boot.
const machineID = "5d41402abc4b2a76b9719d911017c592\n"

// The service and its target. The only other services that start are those that D-Bus requires.
const (
	serviceUnit = `[Unit]
Description=the command of test/cmd/vm
After=basic.target
%s[Service]
ExecStart=` + serviceDir + `/vm ` + serviceCommand + `
Delegate=yes
OOMPolicy=continue
TasksMax=infinity
LimitNOFILE=65536:524288
KillMode=process
`
	targetUnit = `[Unit]
Requires=vm.service
After=vm.service
AllowIsolate=yes
`
)

// diskUnitOptions make a guest with its own disk boot completely before the command runs, and
// shut down afterward.
const diskUnitOptions = `Wants=multi-user.target
After=multi-user.target
SuccessAction=reboot
FailureAction=reboot
`

// overlayUnitOptions are for guests with the host's root.
const overlayUnitOptions = `Requires=dbus.socket
After=dbus.socket
`

// userUnitOptions start a user manager for the command's user.
const userUnitOptions = `Requires=user@%[1]d.service
After=user@%[1]d.service
`

// maskedUnits would only waste time: they wait for devices, clocks or the next boot.
var maskedUnits = []string{
	"systemd-udevd.service", "systemd-udev-trigger.service", "systemd-udevd-control.socket", "systemd-udevd-kernel.socket",
	"systemd-tmpfiles-clean.timer", "systemd-hwdb-update.service", "systemd-random-seed.service",
	"systemd-update-utmp.service", "systemd-modules-load.service", "systemd-timesyncd.service", "systemd-networkd.service",
	"systemd-binfmt.service", "getty.target", "modprobe@.service", "sys-fs-fuse-connections.mount", "sys-kernel-config.mount",
	"apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "fstrim.timer", "e2scrub_all.timer", "man-db.timer", "logrotate.timer",
	"tmp.mount", "proc-sys-fs-binfmt_misc.automount", "dev-hugepages.mount", "dev-mqueue.mount", "sys-kernel-debug.mount", "sys-kernel-tracing.mount",
}

// maskedOnOverlay are units that clean directories in which the host's files are visible, or that
// repeat what the guest's init has done.
var maskedOnOverlay = []string{
	"systemd-tmpfiles-setup.service", "systemd-sysusers.service", "systemd-sysctl.service", "systemd-journal-flush.service",
	"systemd-remount-fs.service", "systemd-tmpfiles-setup-dev.service",
}

// execSystemd replaces this process with systemd. It returns only on failure.
func execSystemd(j job, program []byte) error {
	text, err := json.Marshal(j)
	if err != nil {
		return err
	}
	const units = "/etc/systemd/system/"
	if err := errors.Join(os.MkdirAll(serviceDir, 0o755), os.MkdirAll(units, 0o755)); err != nil {
		return err
	}
	options, toMask := overlayUnitOptions, slices.Concat(maskedUnits, maskedOnOverlay)
	if j.UID != 0 {
		options += fmt.Sprintf(userUnitOptions, j.UID)
	}
	if j.OwnDisk {
		options, toMask = diskUnitOptions, maskedUnits
	}
	for _, f := range []struct {
		path, content string
		mode          fs.FileMode
	}{
		{serviceDir + "/vm", string(program), 0o755},
		{serviceDir + jobFile, string(text), 0o644},
		{units + "vm.service", fmt.Sprintf(serviceUnit, options), 0o644},
		{units + "vm.target", targetUnit, 0o644},
		{"/etc/fstab", "", 0o644},
		{"/etc/machine-id", machineID, 0o444},
	} {
		if err := os.WriteFile(f.path, []byte(f.content), f.mode); err != nil {
			return err
		}
	}
	for _, name := range toMask {
		if err := os.Remove(units + name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.Symlink(os.DevNull, units+name); err != nil {
			return err
		}
	}
	return fmt.Errorf("execute %s: %w", systemd, unix.Exec(systemd, []string{systemd, "--unit=vm.target"}, []string{"PATH=" + defaultPath}))
}

// runService runs the job as a systemd service and sends the result.
func runService() {
	port, err := openPort()
	if err != nil {
		abort(err)
	}
	runAndReport(port, func(frames *frameWriter) (int, error) {
		j, err := readJob(serviceDir + jobFile)
		if err != nil {
			return 0, err
		}
		groups, err := createServiceCgroups(j)
		if err != nil {
			return 0, err
		}
		return j.run(groups, frames)
	})
}

// createServiceCgroups creates the command's cgroup below that of the service, after moving
// this process into a sibling.
func createServiceCgroups(j job) ([]string, error) {
	if j.Cgroup != "v2" {
		return nil, nil // the command stays in the service's cgroup
	}
	_, unified, err := cgroups.ParseCgroupFileUnified("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	own := filepath.Join(cgroupRoot, unified)
	if err := os.Mkdir(filepath.Join(own, "aside"), 0o755); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(own, "aside/cgroup.procs"), []byte("0"), 0); err != nil {
		return nil, fmt.Errorf("leave the service's cgroup: %w", err)
	}
	dir, err := createJobCgroup(own, j)
	return []string{dir}, err
}
