package launch

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

func newLaunch(id string) task.Launch {
	t := task.DefaultTask()
	p := task.DefaultProcess()
	p.Name, p.Cmdline = "p", "true"
	t.Processes = []task.Process{p}
	t.FillIn()
	return task.Launch{Version: 1, ID: id, Task: t}
}

func TestCreateDir(t *testing.T) {
	defer unix.Umask(unix.Umask(0o077))
	root := filepath.Join(t.TempDir(), "state", "tasks")
	dir, err := CreateDir(root, newLaunch("one"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	if want := task.Dir(filepath.Join(root, "one")); dir != want {
		t.Errorf("CreateDir = %s, want %s", dir, want)
	}
	for path, want := range map[string]os.FileMode{string(dir): os.ModeDir | 0o711, dir.TaskJSON(): 0o640} {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode() != want {
			t.Errorf("%s has mode %v, want %v", path, info.Mode(), want)
		}
	}
	text, err := os.ReadFile(dir.TaskJSON())
	if err != nil {
		t.Fatal(err)
	}
	var l task.Launch
	if err := json.Unmarshal(text, &l); err != nil || l.ID != "one" {
		t.Errorf("task.json contains %q (%v)", text, err)
	}
	if pid, err := filelock.Holder(dir.Lock()); pid != 0 || err != nil {
		t.Errorf("after CreateDir the lock is held by %d (%v)", pid, err)
	}
	checkDirEntries(t, root, "one")
}

func TestCreateDirConcurrently(t *testing.T) {
	root := t.TempDir()
	const callers = 8
	errs := make([]error, callers)
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() { _, errs[i] = CreateDir(root, newLaunch("same"), addNothing) })
	}
	wg.Wait()
	created := 0
	for _, err := range errs {
		switch {
		case err == nil:
			created++
		case !errors.Is(err, ErrExists):
			t.Error(err)
		}
	}
	if created != 1 {
		t.Errorf("%d of %d callers created the task, want 1", created, callers)
	}
	checkDirEntries(t, root, "same")
}

// checkDirEntries checks that root contains exactly the named entries.
func checkDirEntries(t *testing.T, root string, name ...string) {
	t.Helper()
	entries, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, e := range entries {
		found = append(found, e.Name())
	}
	if strings.Join(found, " ") != strings.Join(name, " ") {
		t.Errorf("%s contains %v, want %v", root, found, name)
	}
}

func TestCreateDirUnderFile(t *testing.T) {
	root := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(root, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := CreateDir(root, newLaunch("x"), addNothing); !errors.Is(err, unix.ENOTDIR) {
		t.Errorf("CreateDir under a file: got %v, want ENOTDIR", err)
	}
}

func TestCreateDirWithLongPath(t *testing.T) {
	root := filepath.Join(t.TempDir(), strings.Repeat("d", 150), strings.Repeat("e", 150))
	if _, err := CreateDir(root, newLaunch("deep"), addNothing); err != nil {
		t.Error(err)
	}
}

func TestFreePorts(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e"}
	ports, err := FreePorts(names)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[int]bool{}
	for _, name := range names {
		p := ports[name]
		if p < 1024 || p > 65535 || seen[p] {
			t.Errorf("port %q = %d is invalid or duplicated in %v", name, p, ports)
		}
		seen[p] = true
	}
}

func TestAllocatedPortsAreNotEphemeral(t *testing.T) {
	for _, ephemeral := range []portRange{{32768, 60999}, {15000, 61000}, {25000, 65535}} {
		for range 50 {
			fd, port, err := bindOutside(ephemeral)
			if err != nil {
				t.Fatal(err)
			}
			if ephemeral.first <= port && port <= ephemeral.last {
				t.Errorf("port %d is in the ephemeral range %v", port, ephemeral)
			}
			if second, _, err := bindPort(port); err == nil {
				t.Errorf("port %d was allocated twice", port)
				syscall.Close(second)
			}
			syscall.Close(fd)
		}
	}
	fd, port, err := bindOutside(portRange{1024, 65535})
	if err != nil || port == 0 {
		t.Fatalf("with only ephemeral ports: port %d, %v", port, err)
	}
	syscall.Close(fd)
}

func TestAllocatedPortsAreNotReserved(t *testing.T) {
	needs.Root(t)
	runtime.LockOSThread() // the thread exits with the test, and its namespace with it
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("create a network namespace: %v", err)
	}
	reserved := "20000-29999,61000-62999"
	for port := 63001; port < 63400; port += 2 {
		reserved += "," + strconv.Itoa(port)
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_local_reserved_ports", []byte(reserved), 0); err != nil {
		t.Skipf("reserve ports: %v", err)
	}
	for range 200 {
		ports, err := FreePorts([]string{"p"})
		if port := ports["p"]; err != nil || port < 63000 || (port < 63400 && port%2 == 1) {
			t.Fatalf("got port %d, %v; want one from 63000 on that is not reserved", port, err)
		}
	}
}

func TestFindPrograms(t *testing.T) {
	lib, other := t.TempDir(), t.TempDir()
	put := func(dir, name string, mode os.FileMode) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), nil, mode); err != nil {
			t.Fatal(err)
		}
	}
	_, err := FindPrograms(lib, other)
	if err == nil || !strings.HasPrefix(err.Error(), "dewar-shim not found in "+lib+"; build it with ") {
		t.Errorf("without programs: %v", err)
	}
	put(lib, "dewar-shim", 0o644)
	_, err = FindPrograms(lib, other)
	if err == nil || !regexp.MustCompile(`^find dewar-shim: .*/dewar-shim is not an executable file$`).MatchString(err.Error()) {
		t.Errorf("with a shim that is not executable: %v", err)
	}
	put(other, "dewar-shim", 0o755)
	put(other, "dewar-executor", 0o755)
	got, err := FindPrograms("", "relative:"+other)
	if want := (Programs{other + "/dewar-shim", other + "/dewar-executor"}); err != nil || got != want {
		if _, installed := os.Stat("/usr/bin/dewar-shim"); installed != nil {
			t.Errorf("in PATH: %v (%v), want %v", got, err, want)
		}
	}
	if _, err := FindPrograms(lib, other); err == nil {
		t.Error("FindPrograms searched outside DEWAR_LIBEXEC")
	}
}

var testTime = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func addNothing(task.Dir) error { return nil }
