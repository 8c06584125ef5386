package local

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/needs"
)

// A cluster avoids a /tmp that is in memory, unless TMPDIR selects it. The next one cleans up there.
func TestTempDirAvoidsMemory(t *testing.T) {
	needs.Root(t)
	runtime.LockOSThread() // never unlocked, so the thread exits with its mount namespace
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skipf("requires a mount namespace: %v", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"/tmp", "/var/tmp"} { // the second hides the host's clusters
		if err := unix.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
			t.Fatal(err)
		}
	}
	for variable, want := range map[string]string{"": "/var/tmp", "/tmp": "/tmp"} {
		t.Setenv("TMPDIR", variable)
		dir, lock, err := makeTempDir()
		if err != nil {
			t.Fatal(err)
		}
		if filepath.Dir(dir) != want {
			t.Errorf("TMPDIR=%s: the cluster is in %s, want %s", variable, dir, want)
		}
		lock.Close()
		removeDeadClusters(func(message string) { t.Log(message) })
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("TMPDIR=%s: the dead cluster %s remains", variable, dir)
		}
	}
}
