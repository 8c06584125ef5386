package launch

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
)

func TestSelectExpired(t *testing.T) {
	old := func(id string, days int, size int64) FinishedTask {
		return FinishedTask{ID: id, Ended: testTime.AddDate(0, 0, -days), Size: size}
	}
	all := []FinishedTask{old("c", 3, 30), old("a", 1, 10), old("e", 20, 50), old("b", 2, 20), old("d", 4, 1)}
	for _, test := range []struct {
		name   string
		limits RetentionPolicy
		want   string
	}{
		{"no limits", RetentionPolicy{}, ""},
		{"age", RetentionPolicy{Age: 10 * 24 * time.Hour}, "e"},
		{"age to the instant", RetentionPolicy{Age: 4 * 24 * time.Hour}, "e"},
		{"count", RetentionPolicy{Count: 2}, "e d c"},
		{"size; a small older one would fit", RetentionPolicy{Size: 35}, "e d c"},
		{"size to the byte", RetentionPolicy{Size: 30}, "e d c"},
		{"size of none", RetentionPolicy{Size: 5}, "e d c b a"},
		{"all", RetentionPolicy{Age: 10 * 24 * time.Hour, Count: 3, Size: 29}, "e d c b"},
		{"all, the count first", RetentionPolicy{Age: 10 * 24 * time.Hour, Count: 1, Size: 30}, "e d c b"},
		{"all, the age first", RetentionPolicy{Age: 36 * time.Hour, Count: 3, Size: 30}, "e d c b"},
	} {
		t.Run(test.name, func(t *testing.T) {
			var ids []string
			for _, c := range SelectExpired(all, test.limits, testTime) {
				ids = append(ids, c.ID)
				if c.Reason == "" {
					t.Errorf("%s was chosen without a reason", c.ID)
				}
			}
			if got := strings.Join(ids, " "); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func allowRemoval(task.Dir) error { return nil }

func TestRemoveDoesNotFollowSymlinks(t *testing.T) {
	root, outside := t.TempDir(), t.TempDir()
	precious := filepath.Join(outside, "precious")
	if err := os.WriteFile(precious, []byte("x"), 0o644); err != nil {
		t.Fatal(err)
	}
	dir, err := CreateDir(root, newLaunch("old"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir.Sandbox(), "deep", "er"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"sandbox/out", "sandbox/deep/er/out", "runs"} {
		if err := os.Symlink(outside, filepath.Join(string(dir), name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := Remove(root, "old", allowRemoval); err != nil {
		t.Fatal(err)
	}
	checkDirEntries(t, root)
	if _, err := os.Stat(precious); err != nil {
		t.Errorf("a file behind a link: %v", err)
	}
}

func TestRemoveRechecksWithLocksHeld(t *testing.T) {
	root := t.TempDir()
	dir, err := CreateDir(root, newLaunch("busy"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	errBusy := errors.New("it is not finished")
	if err := Remove(root, "busy", func(task.Dir) error { return errBusy }); !errors.Is(err, errBusy) {
		t.Errorf("Remove = %v, want recheck's error", err)
	}
	checkDirEntries(t, root, "busy")
	for _, lock := range []string{dir.Lock(), dir.ShimLock()} {
		release := holdLock(t, lock)
		var held *filelock.HeldError
		if err := Remove(root, "busy", allowRemoval); !errors.As(err, &held) {
			t.Errorf("Remove with %s held = %v, want a HeldError", filepath.Base(lock), err)
		}
		if err := release(); err != nil {
			t.Error(err)
		}
		checkDirEntries(t, root, "busy")
	}
}

// holdLock locks a file from a child process until release is called. Record locks do not
// conflict within one process.
func holdLock(t *testing.T, path string) (release func() error) {
	t.Helper()
	_, release = startLockHolder(t, path)
	return release
}

func startLockHolder(t *testing.T, path string) (cmd *exec.Cmd, release func() error) {
	t.Helper()
	cmd = exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "LAUNCH_TEST_LOCK="+path, "GORACE=atexit_sleep_ms=0")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatalf("wait for the lock: %v", err)
	}
	return cmd, func() error {
		in.Close()
		return cmd.Wait()
	}
}

func TestMain(m *testing.M) {
	path := os.Getenv("LAUNCH_TEST_LOCK")
	if path == "" {
		os.Exit(m.Run())
	}
	lock, err := filelock.Lock(path)
	if err != nil {
		panic(err)
	}
	os.Stdout.WriteString("x")
	blockOnStdin()
	if err := lock.Close(); err != nil {
		panic(err)
	}
}
