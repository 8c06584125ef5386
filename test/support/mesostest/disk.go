package mesostest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Disk is a file system that holds the work directory of a cluster's first agent.
type Disk struct {
	t   testing.TB
	dir string
}

// MountDisk mounts a Disk with ext4 until t ends. clusterDir is the Dir of a cluster that has not started
// yet. It requires root.
func MountDisk(t testing.TB, clusterDir string) Disk {
	t.Helper()
	return mountDisk(t, clusterDir, "mkfs.ext4", 64<<20, "loop,errors=remount-ro")
}

// MountXFS is MountDisk with XFS.
func MountXFS(t testing.TB, clusterDir string) Disk {
	t.Helper()
	const minSize = 300 << 20
	return mountDisk(t, clusterDir, "mkfs.xfs", minSize, "loop")
}

func mountDisk(t testing.TB, clusterDir, mkfs string, size int64, options string) Disk {
	t.Helper()
	d := Disk{t: t, dir: filepath.Join(clusterDir, "agent-0")}
	if err := os.MkdirAll(d.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	image := filepath.Join(t.TempDir(), "image")
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, size)); err != nil {
		t.Fatal(err)
	}
	d.run(mkfs, "-q", image)
	if out, err := exec.Command(needs.Program(t, "mount"), "-o", options, image, d.dir).CombinedOutput(); err != nil {
		t.Skipf("%sloop devices: %v: %s", needs.ReasonKernel, err, out)
	}
	t.Cleanup(d.unmount)
	return d
}

func (d Disk) unmount() {
	if err := unix.Unmount(d.dir, unix.MNT_DETACH); err != nil && !errors.Is(err, unix.EINVAL) { // closing a real Mesos unmounts it
		d.t.Error(err)
	}
}

// Fail makes the disk read-only, as an I/O error does. The agent cannot destroy its containers after
// that, so they are destroyed when the test ends. Closing the cluster may return EROFS.
func (d Disk) Fail() {
	d.t.Helper()
	d.run("sync", "--file-system", d.dir)
	d.abort()
}

// FailLosingWrites is like Fail, but the latest writes never reach the disk, and leave the cache. Directories
// that they have created are then corrupt, so closing the cluster may return EBADMSG.
func (d Disk) FailLosingWrites() {
	d.t.Helper()
	d.abort()
	d.run("blockdev", "--flushbufs", d.run("findmnt", "--noheadings", "--output", "SOURCE", d.dir))
}

// run runs a program, and returns its output.
func (d Disk) run(program string, args ...string) string {
	d.t.Helper()
	out, err := exec.Command(needs.Program(d.t, program), args...).CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v: %s", program, err, out)
	}
	return strings.TrimSpace(string(out))
}

// destroyContainersLater destroys the current containers when the test ends.
func (d Disk) destroyContainersLater() {
	d.t.Helper()
	cgroups := findTaskCgroups(d.t, d.dir) // their records may become unreadable
	d.t.Cleanup(func() {
		wait.Until(d.t, "the containers to exit", func() bool { return killContainers(d.dir) == 0 })
		removeCgroups(d.t, cgroups)
	})
}

func (d Disk) abort() {
	d.t.Helper()
	d.destroyContainersLater()
	if err := unix.Mount("", d.dir, "", unix.MS_REMOUNT, "abort"); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(d.dir, "probe"), nil, 0o600); !errors.Is(err, unix.EROFS) {
		d.t.Skipf("%san ext4 that turns read-only after an error: a write returns %v", needs.ReasonKernel, err)
	}
}

// ShutDown shuts the file system down, as XFS does after an I/O error. Reads and writes then fail with EIO, and
// so may closing the cluster. The containers are destroyed when the test ends.
func (d Disk) ShutDown() {
	d.t.Helper()
	const shutdownRequest, flushLog = 0x8004587d, 1 // FS_IOC_SHUTDOWN
	d.destroyContainersLater()
	root, err := os.Open(d.dir)
	if err != nil {
		d.t.Fatal(err)
	}
	defer root.Close()
	if err := unix.IoctlSetPointerInt(int(root.Fd()), shutdownRequest, flushLog); err != nil {
		d.t.Fatal(err)
	}
}
