package mesostest

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// RemoveTaskCgroups removes the cgroups of tasks whose container was destroyed, as dewar gc does on an
// agent's host. workDirs is a glob pattern of agents' work directories.
func RemoveTaskCgroups(t testing.TB, workDirs string) { removeCgroups(t, findTaskCgroups(t, workDirs)) }

func findTaskCgroups(t testing.TB, workDirs string) (locations []cgroup.Location) {
	runs, err := filepath.Glob(filepath.Join(workDirs, "slaves/*/frameworks/*/executors/*/runs/*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, run := range runs {
		g, found, err := sandbox.ReadCgroups(task.Dir(run))
		if err != nil || !found {
			continue // it had none, or its directory has gone meanwhile
		}
		locations = append(locations, g.Location)
	}
	return locations
}

func removeCgroups(t testing.TB, locations []cgroup.Location) {
	for _, location := range locations {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		tree := cgroup.Open(location)
		err := tree.Remove(ctx)
		for err != nil && ctx.Err() == nil { // a killed process may still be exiting
			time.Sleep(10 * time.Millisecond)
			err = tree.Remove(ctx)
		}
		if err != nil {
			t.Error(err)
		}
		cancel()
	}
}
