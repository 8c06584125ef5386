// Command vm runs a command in a temporary guest with its own kernel, and so its own cgroups.
//
//	go run ./test/cmd/vm [-c v2|v1|hybrid] [-user NAME] [-delegate] [-quota] [-systemd] [-disk FILE] [-m MIB] [-nice N] [-timeout 10m] [--] CMD ARG...
//	go test -exec 'PATH/vm -c v2' ./sandbox/cgroup
//	go run ./test/cmd/vm -fetch
//
// The command runs in the current directory with the current environment. Its standard output
// and error are streamed, and its exit status is returned (128+N for signal N, 126 and 127 as in
// a shell). Status 124 means a timeout, and 125 that the guest did not start, failed or
// panicked; the reason is then on standard error. -fetch only downloads and creates the guests'
// files, which speeds up the first boot.
//
//	vm ─┬─▶ virtiofsd ── the host's / ──┐
//	    └─▶ qemu ── Debian's kernel ── /init, which is vm too ── vm exec-job ─▶ CMD
//	         └── one serial port: frames of stdout, stderr and the result ──▶ vm
//
// The guest's root is an in-memory overlay on the host's: the command sees all of the host's
// files, and its changes are discarded. A guest creates no named files on the host, so guests
// are independent and leave nothing behind. If vm is killed, the kernel kills qemu.
//
// Cgroups are mounted as systemd mounts them. The command is alone in the cgroup /vm of each
// hierarchy in which systemd creates cgroups for services:
//
//	-c v2      one hierarchy with every controller
//	-c v1      a hierarchy per controller: cpu,cpuacct, memory, pids, blkio, devices, freezer, cpuset; and name=systemd
//	-c hybrid  the same, and v2 without controllers at /sys/fs/cgroup/unified
//
// -delegate delegates the command's v2 cgroup to its user, like Delegate=yes. -quota mounts file
// systems with project quotas at /vm/ext4 and /vm/xfs.
//
// Every guest has the modules null_blk, loop and bfq, for tests that create a disk. Those without
// systemd also have tun, veth and bridge, for private networks.
//
// -systemd runs the host's systemd as the guest's init, with D-Bus and only the services that
// D-Bus requires. The command runs in a child of a service's cgroup. An ordinary user also gets
// a user manager, with XDG_RUNTIME_DIR and DBUS_SESSION_BUS_ADDRESS set.
//
// -disk boots a minimal Debian 12 with its own systemd from a disk image, which is created if
// necessary. The guest shuts down cleanly and changes persist, so using the disk again is a
// reboot. The host's files are mounted read-only at /host, where the command is looked up,
// starting in the current directory.
//
// The kernel is Debian 12's on every host. It is unpacked, not installed, into dewar-vm in the
// user's cache directory (XDG_CACHE_HOME). Required Debian packages: qemu-system-x86, mmdebstrap,
// e2fsprogs, xfsprogs and, since Debian 13, virtiofsd; for -systemd also systemd and
// dbus-user-session. The CPU is emulated, so guests behave the same on every host.
//
// A guest has no standard input, no network except loopback, no clean shutdown without -disk,
// and no way to write to the host. vm requires root because virtiofsd does. A guest is not a
// security boundary: it protects the host's files from tests, not from an attacker.
package main
