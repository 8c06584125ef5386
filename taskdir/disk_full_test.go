package taskdir

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The View reports a full disk even though the supervisor cannot record it.
func TestFullDisk(t *testing.T) {
	needs.Root(t)
	const inside = "DEWAR_TEST_FULL"
	if os.Getenv(inside) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^TestFullDisk$", "-test.v")
		cmd.Env = append(os.Environ(), inside+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Fatal(err)
	}
	for size, full := range map[string]bool{"size=128k": true, "size=4m": false} {
		dir := t.TempDir()
		if err := unix.Mount("tight", dir, "tmpfs", 0, size); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
				t.Error(err)
			}
		})
		w := newTestTask(t, dir, "some", task.Process{Name: "p"}).begin()
		if v := mustRead(t, w.dir); v.State.DiskFull != full {
			t.Errorf("%s: DiskFull = %t, want %t", size, v.State.DiskFull, full)
		}
	}
}
