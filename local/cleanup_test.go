package local

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/test/support/needs"
)

// unshareMounts moves the test into a private mount namespace.
func unshareMounts(t *testing.T) {
	t.Helper()
	runtime.LockOSThread() // never unlocked, so the thread exits with its mount namespace
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skipf("requires a mount namespace: %v", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Fatal(err)
	}
}

// A cluster avoids a /tmp that is in memory, unless TMPDIR selects it. The next one cleans up there.
func TestTempDirAvoidsMemory(t *testing.T) {
	needs.Root(t)
	unshareMounts(t)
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

func TestTmpfilesSparesRunningCluster(t *testing.T) {
	tmpfiles := needs.Program(t, "systemd-tmpfiles")
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	dir, lock, err := makeTempDir()
	if err != nil {
		t.Fatal(err)
	}
	state := filepath.Join(dir, "state")
	if err := os.WriteFile(state, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	survivesCleaning := func() bool {
		cmd := exec.Command(tmpfiles, "--clean", "-")
		cmd.Stdin = strings.NewReader("e " + tmp + " - - - 0\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		_, err := os.Stat(state)
		return err == nil
	}
	if !survivesCleaning() {
		t.Error("a file of a running cluster was deleted")
	}
	lock.Close()
	if survivesCleaning() {
		t.Error("a file of a dead cluster was kept")
	}
}

// A directory that was passed as Config.Dir is kept, whatever its name and origin.
func TestChosenDirIsKept(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	killed, lock, err := makeTempDir()
	if err != nil {
		t.Fatal(err)
	}
	lock.Close()
	for _, dir := range []string{killed, filepath.Join(tmp, tempDirPrefix+"shop")} {
		data := filepath.Join(dir, "data")
		if err := os.MkdirAll(data, 0o700); err != nil {
			t.Fatal(err)
		}
		if _, err := Start(t.Context(), Config{Dir: dir, Listen: "invalid"}); err == nil { // fails once it has locked dir
			t.Fatal("a cluster started with an invalid address")
		}
		removeDeadClusters(func(message string) { t.Error(message) })
		if _, err := os.Stat(data); err != nil {
			t.Error(err)
		}
	}
}

func TestTempDirWithMountIsKept(t *testing.T) {
	needs.Root(t)
	unshareMounts(t)
	share := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir())
	var c Cluster
	if err := c.prepareDir(); err != nil {
		t.Fatal(err)
	}
	point := filepath.Join(c.Dir(), "nas")
	if err := errors.Join(os.WriteFile(share+"/backup", nil, 0o600), os.Mkdir(point, 0o700), unix.Mount(share, point, "", unix.MS_BIND, "")); err != nil {
		t.Fatal(err)
	}
	if err := c.Close(); !mounts.IsMounted(err) {
		t.Errorf("Close = %v, want an error that names the mount", err)
	}
	removeDeadClusters(func(message string) { t.Log(message) })
	if err := unix.Unmount(point, 0); err != nil {
		t.Fatal(err)
	}
	removeDeadClusters(func(message string) { t.Log(message) })
	if _, err := os.Stat(c.Dir()); err == nil {
		t.Error("the cluster remains after the unmount")
	}
	if _, err := os.Stat(share + "/backup"); err != nil {
		t.Error(err)
	}
}
