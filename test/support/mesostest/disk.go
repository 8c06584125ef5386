package mesostest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Disk is an ext4 file system that holds the work directory of a cluster's first agent.
type Disk struct {
	t   testing.TB
	dir string
}

// MountDisk mounts a Disk until t ends. clusterDir is the Dir of a cluster that has not started yet. It
// requires root.
func MountDisk(t testing.TB, clusterDir string) Disk {
	t.Helper()
	d := Disk{t: t, dir: filepath.Join(clusterDir, "agent-0")}
	if err := os.MkdirAll(d.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	image := filepath.Join(t.TempDir(), "image")
	if out, err := exec.Command(needs.Program(t, "mkfs.ext4"), "-q", image, "64M").CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	if out, err := exec.Command(needs.Program(t, "mount"), "-o", "loop,errors=remount-ro", image, d.dir).CombinedOutput(); err != nil {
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
	d.t.Cleanup(func() {
		wait.Until(d.t, "the containers to exit", func() bool { return killContainers(d.dir) == 0 })
		RemoveTaskCgroups(d.t, d.dir)
	})
	if err := unix.Mount("", d.dir, "", unix.MS_REMOUNT, "abort"); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(d.dir, "probe"), nil, 0o600); !errors.Is(err, unix.EROFS) {
		d.t.Skipf("%san ext4 that turns read-only after an error: a write returns %v", needs.ReasonKernel, err)
	}
}
