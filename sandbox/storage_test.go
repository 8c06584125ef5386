package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// newStorageTask returns a task directory in which the storage "data" is a directory, as after
// the bind mount of a Mesos agent.
func newStorageTask(t *testing.T) (task.Dir, *task.Launch, string) {
	t.Helper()
	dir := task.Dir(t.TempDir())
	l := &task.Launch{Task: task.Task{Storage: []task.Storage{{Name: "data"}}}}
	volume := filepath.Join(string(dir), l.Task.Storage[0].ContainerPath())
	if err := os.Mkdir(volume, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir, l, volume
}

func TestAttachStorage(t *testing.T) {
	dir, l, volume := newStorageTask(t)
	for range 2 {
		if err := AttachStorage(dir, l); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(dir.Sandbox()+"/data/file", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir.Sandbox()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(volume + "/file"); err != nil {
		t.Errorf("after the sandbox was removed: %v", err)
	}
}

func TestAttachStorageNeverStartsEmpty(t *testing.T) {
	dir, l, volume := newStorageTask(t)
	if err := os.MkdirAll(dir.Sandbox()+"/data", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := AttachStorage(dir, l); err == nil || !strings.Contains(err.Error(), "same name as a fetched file") {
		t.Errorf("with a fetched directory: got %v", err)
	}
	if err := os.Remove(volume); err != nil {
		t.Fatal(err)
	}
	if err := AttachStorage(dir, l); err == nil || !strings.Contains(err.Error(), "prepare storage data") {
		t.Errorf("without a volume: got %v", err)
	}
}

func TestChownStorageKeepsContents(t *testing.T) {
	needs.Root(t)
	dir, l, volume := newStorageTask(t)
	l.User = "4711:4711"
	if err := os.WriteFile(volume+"/file", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(volume, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := ChownStorage(dir, l); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(volume); err != nil || safefile.Owner(info) != 4711 || info.Mode().Perm() != 0o750 {
		t.Errorf("the volume is %+v, %v; want owner 4711 and its previous mode", info, err)
	}
	if info, err := os.Stat(volume + "/file"); err != nil || safefile.Owner(info) != 0 {
		t.Errorf("its file is %+v, %v; want owner 0", info, err)
	}
}

// A task's chown outlasts it, unless the next task needs the directory. An owner that Dewar has set does not.
func TestChownStorageAfterEdit(t *testing.T) {
	needs.Root(t)
	for name, c := range map[string]struct {
		taskUser, entryUser string
		isolation           *task.Isolation
		given, want         int
	}{
		"root":                      {taskUser: "root", want: 4711},
		"root after another user":   {taskUser: "root", given: 4711, want: 0},
		"root without capabilities": {taskUser: "root", isolation: &task.Isolation{Capabilities: []string{}}, want: 0},
		"user of the task":          {taskUser: "4712:4712", want: 4712},
		"user of the entry":         {taskUser: "root", entryUser: "root", want: 0},
	} {
		dir, l, volume := newStorageTask(t)
		l.User = c.taskUser
		l.Task.Isolation = c.isolation
		l.Task.Storage[0].User = c.entryUser
		userns.RecordOwner(volume, c.given)
		err := errors.Join(os.Mkdir(volume+"/db", 0o700), os.Chown(volume+"/db", 4711, 4711), os.Chown(volume, 4711, 4711), ChownStorage(dir, l))
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(volume); err != nil || safefile.Owner(info) != c.want {
			t.Errorf("%s: the volume is %+v, %v; want owner %d", name, info, err, c.want)
		}
	}
}
