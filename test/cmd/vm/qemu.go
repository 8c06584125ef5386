package main

import (
	"fmt"
	"strings"
)

// machine holds the qemu options of a guest. Port and Root are qemu's descriptors of connected
// sockets; other files are given as paths.
type machine struct {
	Kernel, Initramfs, Console string
	MiB, CPUs                  int
	Port, Root                 int
	Disks                      []string
	Disk                       string // the persistent root, if there is one
	Systemd                    bool
	Cgroup                     string // the cgroup mode that systemd uses
}

// systemdCgroupArgs are the kernel arguments that select systemd's cgroup mode; see systemd(1).
// Since version 256, it ignores a request for v1 unless that is forced.
var systemdCgroupArgs = map[string]string{
	"v2":     "systemd.unified_cgroup_hierarchy=1",
	"hybrid": "systemd.unified_cgroup_hierarchy=0 systemd.legacy_systemd_cgroup_controller=0 SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1",
	"v1":     "systemd.unified_cgroup_hierarchy=0 systemd.legacy_systemd_cgroup_controller=1 SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1",
}

// kernelArgs make the kernel fast under emulation, and stop the guest on a panic, since qemu
// runs with -no-reboot. With norandmaps, qemu can reuse its translation of a shared library in the
// next process.
const kernelArgs = "console=ttyS0 quiet panic=-1 mitigations=off nokaslr tsc=reliable no_timer_check nowatchdog " +
	"cryptomgr.notests random.trust_cpu=on norandmaps"

// args returns the arguments of qemu. The CPU has no AVX, because emulating wide
// registers costs more time than they save.
//
// All CPUs share one host thread. With a thread each, qemu (7.2 and 10.0) can keep a stale
// translation of code that the kernel is patching, and the guest then hangs without a message.
// Mounting a cgroup hierarchy or setting a CPU limit is enough to make the kernel patch itself.
func (m machine) args() []string {
	cmdline := kernelArgs
	if m.Systemd {
		cmdline += " systemd.show_status=no systemd.log_target=console " + systemdCgroupArgs[m.Cgroup]
	}
	args := []string{
		"-M", "q35,memory-backend=mem", "-accel", "tcg,thread=single", "-cpu", "Nehalem,+rdrand", "-smp", fmt.Sprint(m.CPUs),
		"-m", fmt.Sprint(m.MiB), "-object", fmt.Sprintf("memory-backend-memfd,id=mem,size=%dM,share=on", m.MiB),
		"-no-user-config", "-nodefaults", "-display", "none", "-no-reboot",
		"-kernel", m.Kernel, "-initrd", m.Initramfs, "-append", cmdline,
		"-chardev", "file,id=console,append=on,path=" + escapeCommas(m.Console), "-serial", "chardev:console",
		"-chardev", fmt.Sprintf("socket,id=port,fd=%d", m.Port),
		"-device", "virtio-serial-pci", "-device", "virtserialport,chardev=port,name=" + portName,
		"-chardev", fmt.Sprintf("socket,id=root,fd=%d", m.Root),
		"-device", "vhost-user-fs-pci,chardev=root,tag=" + rootTag,
	}
	if m.Disk != "" {
		args = append(args, "-drive", "if=virtio,format=raw,cache=unsafe,file="+escapeCommas(m.Disk))
	}
	for _, file := range m.Disks {
		args = append(args, "-drive", "if=virtio,format=raw,snapshot=on,file="+escapeCommas(file))
	}
	return args
}

// escapeCommas escapes the value of a qemu option.
func escapeCommas(value string) string { return strings.ReplaceAll(value, ",", ",,") }
