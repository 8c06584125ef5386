package launch

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

func newStorageLaunch(id string) task.Launch {
	l := newLaunch(id)
	l.User = ""
	l.Task.Storage = []task.Storage{{Name: "data", Size: 1 << 30}}
	return l
}

func TestConcurrentTasksDoNotShareVolume(t *testing.T) {
	root := t.TempDir()
	errs := make([]error, 8)
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { _, errs[i] = CreateDir(root, newStorageLaunch(fmt.Sprint("t", i)), addNothing) })
	}
	wg.Wait()
	created := 0
	for _, err := range errs {
		if err == nil {
			created++
		} else if _, inUse := errors.AsType[*VolumeInUseError](err); !inUse {
			t.Error(err)
		}
	}
	if created != 1 {
		t.Errorf("%d tasks were created, want 1", created)
	}
}

// A task that a host shutdown stopped has finished, so another one may take its volume.
func TestResetRequiresVolume(t *testing.T) {
	dir := newKilledTask(t, machine.KillRequested{By: "a test", Shutdown: true})
	if err := writeLaunch(dir, newStorageLaunch("t")); err != nil {
		t.Fatal(err)
	}
	root := filepath.Dir(string(dir))
	other, err := CreateDir(root, newStorageLaunch("other"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	if inUse, ok := errors.AsType[*VolumeInUseError](Reset(dir)); !ok || inUse.ID != "other" {
		t.Fatalf("Reset: got %v, want an error that task other has the volume", inUse)
	}
	if err := errors.Join(os.RemoveAll(string(other)), Reset(dir)); err != nil {
		t.Fatal(err)
	}
	volumes, err := ListVolumes(root)
	if err != nil || len(volumes) != 1 {
		t.Fatalf("ListVolumes: got %v, %v; want one volume", volumes, err)
	}
	if inUse, ok := errors.AsType[*VolumeInUseError](volumes[0].Remove()); !ok || inUse.ID != "t" {
		t.Errorf("Remove: got %v, want an error that task t has the volume", inUse)
	}
}
