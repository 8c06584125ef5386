package claim

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

var data = task.Storage{Name: "data", Size: 1 << 20}

// The record is read by other versions while its task runs.
func TestRecordFormat(t *testing.T) {
	for _, sample := range []string{"testdata/claim-1.json", "testdata/claim-1-ended.json"} {
		checkSample(t, sample)
	}
}

func checkSample(t *testing.T, sample string) {
	h, found, err := readRecord(sample)
	if err != nil || !found {
		t.Fatalf("found: %v, error: %v", found, err)
	}
	path := filepath.Join(t.TempDir(), "record")
	if err := writeRecord(path, h); err != nil {
		t.Fatal(err)
	}
	want, _ := os.ReadFile(sample)
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// newHolder returns a task whose directory links to volume.
func newHolder(t *testing.T, id, volume string) Holder {
	h := Holder{ID: id, Launched: 1, Dir: task.Dir(t.TempDir()), Boot: "this"}
	if err := os.Symlink(volume, filepath.Join(string(h.Dir), data.ContainerPath())); err != nil {
		t.Fatal(err)
	}
	return h
}

func writeFile(t *testing.T, path string, content []byte) {
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// In each case a process has the ID and the directory that the record names.
func TestStaleRecords(t *testing.T) {
	for name, tc := range map[string]struct {
		change   func(t *testing.T, old *Holder, record string)
		conflict bool
	}{
		"current": {func(*testing.T, *Holder, string) {}, true},
		"earlier boot": {change: func(t *testing.T, old *Holder, record string) {
			old.Boot = "earlier"
			if err := writeRecord(record, *old); err != nil {
				t.Fatal(err)
			}
		}},
		"truncated by a crash": {change: func(t *testing.T, _ *Holder, record string) { writeFile(t, record, nil) }},
		"reused directory": {change: func(t *testing.T, old *Holder, _ string) {
			l := task.Launch{ID: old.ID, Launched: old.Launched + 1, Task: task.DefaultTask()}
			p := task.DefaultProcess()
			p.Name, p.Cmdline = "other", "true"
			l.Task.Processes = []task.Process{p}
			l.Task.FillIn()
			content, err := l.Encode()
			if err != nil {
				t.Fatal(err)
			}
			writeFile(t, old.Dir.TaskJSON(), content)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			volume := t.TempDir()
			old := newHolder(t, "old", volume)
			first := New(old, data)
			conflict, err := first.Try(t.Context(), false)
			if err != nil {
				t.Fatalf("claim a free volume: %v", err)
			}
			if conflict != nil {
				t.Fatalf("conflict = %+v, want nil", conflict)
			}
			if err := first.Close(); err != nil {
				t.Fatalf("Close: %v", err)
			}
			cmd := exec.Command("sleep", "100")
			cmd.Dir, cmd.Env = string(old.Dir), []string{"DEWAR_TASK_ID=old"}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Wait()
			defer cmd.Process.Kill()
			tc.change(t, &old, first.path+recordSuffix)

			next := New(newHolder(t, "next", volume), data)
			defer next.Close()
			if conflict, err := next.Try(t.Context(), false); err != nil || (conflict != nil) != tc.conflict {
				t.Errorf("got conflict %v and error %v; want a conflict: %v", conflict, err, tc.conflict)
			}
		})
	}
}

// With the filesystem/linux isolator, a volume is mounted in the directory of each task.
func TestMountedVolumeIsClaimedOutsideTheTask(t *testing.T) {
	volume := t.TempDir()
	other := filepath.Join(t.TempDir(), "mount")
	if err := os.Symlink(volume, other); err != nil { // like a bind mount, another path to the directory
		t.Fatal(err)
	}
	first, err := locate(task.Dir(filepath.Dir(volume)), volume)
	if err != nil || strings.HasPrefix(first, filepath.Dir(volume)) {
		t.Fatalf("got %q, %v", first, err)
	}
	if second, err := locate(task.Dir(filepath.Dir(other)), other); err != nil || second != first {
		t.Errorf("two tasks have their claims at %q and %q (%v)", first, second, err)
	}
}

// A database that has filled its disk can start again, and is still its only user.
func TestClaimOnFullDisk(t *testing.T) {
	needs.Root(t)
	disk := t.TempDir()
	if err := unix.Mount("full", disk, "tmpfs", 0, "size=64k"); err != nil {
		t.Fatal(err)
	}
	defer unix.Unmount(disk, unix.MNT_DETACH)
	volume := filepath.Join(disk, "data")
	if err := os.Mkdir(volume, 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(volume, "db"), make([]byte, 64<<10))

	holder := newHolder(t, "old", volume)
	first := New(holder, data)
	conflict, err := first.Try(t.Context(), false)
	if err != nil {
		t.Fatalf("claim a full volume: %v", err)
	}
	if conflict != nil {
		t.Fatalf("conflict = %+v, want nil", conflict)
	}
	if err := first.Close(); err != nil {
		t.Fatalf("Close: %v", err)
	}
	cmd := exec.Command("sleep", "100")
	cmd.Dir, cmd.Env = string(holder.Dir), []string{"DEWAR_TASK_ID=old"}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	next := New(newHolder(t, "next", volume), data)
	if conflict, err := next.Try(t.Context(), false); conflict == nil || err != nil {
		t.Errorf("next to the holder: got conflict %v and error %v; want a conflict", conflict, err)
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if conflict, err := next.Try(t.Context(), false); conflict != nil || err != nil {
		t.Errorf("after the holder has exited: %v, %v", conflict, err)
	}
	if err := next.Release(t.Context()); err != nil {
		t.Error(err)
	}
}
