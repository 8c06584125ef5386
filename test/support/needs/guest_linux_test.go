package needs

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/wait"
)

// The tests in this file check that the guests of test/cmd/lanes are configured as intended.

func TestKernelV2(t *testing.T) {
	Repeat(t, InV2Guest|InOtherGuests)
	own := CgroupV2(t, "memory", "pids", "cpu", "io", "cpuset")
	cgroup := newChildCgroup(t, own)
	procs, err := os.ReadFile(filepath.Join(own, "cgroup.procs"))
	if err != nil {
		t.Fatal(err)
	}
	if fields := strings.Fields(string(procs)); len(fields) != 1 {
		t.Errorf("processes in %s: got %v, want only this one", own, fields)
	}
	if err := os.WriteFile(filepath.Join(cgroup, "cgroup.procs"), []byte("0"), 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(
			os.WriteFile(filepath.Join(own, "cgroup.subtree_control"), []byte("-memory"), 0),
			os.WriteFile(filepath.Join(own, "cgroup.procs"), []byte("0"), 0),
		); err != nil {
			t.Error(err)
		}
	})
	if err := os.WriteFile(filepath.Join(own, "cgroup.subtree_control"), []byte("+memory"), 0); err != nil {
		t.Error(err)
	}
	if err := os.WriteFile(filepath.Join(cgroup, "memory.max"), []byte("1G"), 0); err != nil {
		t.Error(err)
	}
}

func TestKernelV1(t *testing.T) {
	Repeat(t, InV2Guest|InOtherGuests)
	Root(t)
	dirs := CgroupV1(t, "cpu", "cpuacct", "memory", "pids", "freezer", "cpuset", "blkio", "devices")
	for i, file := range map[int]string{0: "cpu.shares", 1: "cpuacct.usage", 2: "memory.limit_in_bytes", 3: "pids.max", 4: "freezer.state"} {
		if _, err := os.ReadFile(filepath.Join(newChildCgroup(t, dirs[i]), file)); err != nil {
			t.Error(err)
		}
	}
	if dirs[0] != dirs[1] && os.Getenv("DEWAR_LANE") == "v1" {
		t.Errorf("cpu is in %s and cpuacct in %s, want one hierarchy as with systemd", dirs[0], dirs[1])
	}
}

func TestKernelHybrid(t *testing.T) {
	Repeat(t, InV2Guest|InOtherGuests)
	Root(t)
	cgroup := newChildCgroup(t, Unified(t))
	if _, err := os.ReadFile(filepath.Join(cgroup, "cgroup.events")); err != nil {
		t.Error(err)
	}
}

// newChildCgroup creates a cgroup that is removed when t finishes.
func newChildCgroup(t *testing.T, dir string) string {
	t.Helper()
	cgroup, err := os.MkdirTemp(dir, "test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wait.RemoveCgroup(t, cgroup) })
	return cgroup
}

// TestSystemdScope requests a scope with a delegated cgroup from the system's or the user's
// systemd.
func TestSystemdScope(t *testing.T) {
	Systemd(t)
	args := []string{"--user", "--quiet", "--scope", "-p", "Delegate=yes", "cat", "/proc/self/cgroup"}
	if os.Geteuid() == 0 {
		args = args[1:]
	}
	out, err := exec.Command(Program(t, "systemd-run"), args...).CombinedOutput()
	if err != nil || !strings.HasSuffix(strings.TrimSpace(string(out)), ".scope") {
		t.Errorf("systemd-run --scope: %v\n%s", err, out)
	}
}

// TestKernelQuota writes 2 MB to a project with a quota of 1 MB. XFS reports ENOSPC because it
// treats a project as a small device.
func TestKernelQuota(t *testing.T) {
	Repeat(t, InV2Guest|InOtherGuests)
	for kind, want := range map[string]error{"ext4": unix.EDQUOT, "xfs": unix.ENOSPC} {
		t.Run(kind, func(t *testing.T) {
			dir := ProjectQuota(t, kind)
			setProjectQuota(t, dir, 7, 1<<20)
			if err := writeWithoutPrivilege(filepath.Join(dir, "big"), 2<<20); !errors.Is(err, want) {
				t.Errorf("write beyond the quota: got %v, want %v", err, want)
			}
		})
	}
}

// writeWithoutPrivilege writes a file on a thread without CAP_SYS_RESOURCE, because
// ext4 does not limit processes that have it.
func writeWithoutPrivilege(path string, size int) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread exits with the goroutine
		head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
		var caps [2]unix.CapUserData
		if err := unix.Capget(&head, &caps[0]); err != nil {
			done <- err
			return
		}
		caps[0].Effective &^= 1 << unix.CAP_SYS_RESOURCE
		if err := unix.Capset(&head, &caps[0]); err != nil {
			done <- err
			return
		}
		done <- os.WriteFile(path, make([]byte, size), 0o600)
	}()
	return <-done
}

// setProjectQuota assigns dir and its future contents to a project with the given quota.
func setProjectQuota(t *testing.T, dir string, project uint32, bytes uint64) {
	t.Helper()
	f, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}()
	// struct fsxattr, FS_IOC_FSSETXATTR and FS_XFLAG_PROJINHERIT of linux/fs.h
	attr := struct {
		flags, extent, extents, project, cow uint32
		pad                                  [8]byte
	}{flags: 0x200, project: project}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), 0x401c5820, uintptr(unsafe.Pointer(&attr))); errno != 0 {
		t.Fatalf("set the project ID: %v", errno)
	}
	// struct if_dqblk, Q_SETQUOTA, PRJQUOTA and QIF_BLIMITS of linux/quota.h
	quota := struct {
		hard, soft, space, files, filesSoft, inodes, spaceTime, filesTime uint64
		valid, pad                                                        uint32
	}{hard: bytes >> 10, soft: bytes >> 10, valid: 1}
	const setQuotaCmd = 0x800008<<8 | 2
	if _, _, errno := unix.Syscall6(unix.SYS_QUOTACTL_FD, f.Fd(), setQuotaCmd, uintptr(project), uintptr(unsafe.Pointer(&quota)), 0, 0); errno != 0 {
		t.Fatalf("set the project quota: %v", errno)
	}
}
