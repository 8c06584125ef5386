package metrics

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A framework may reuse the ID of a finished task, and the agent keeps both directories. Their
// metrics must not collide, and must name the job.
func TestTasksWithSameID(t *testing.T) {
	locations := taskdir.Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	web := task.DefaultTask()
	web.Name, web.Processes = "web", []task.Process{task.DefaultProcess()}
	web.Processes[0].Name, web.Processes[0].Cmdline = "p", "true"
	job := task.JobKey{Cluster: "c", Role: "www", Environment: "prod", Name: "web"}
	launch, err := task.Launch{Version: task.LaunchVersion, ID: "web-1", Job: job, Instance: 2, Task: web}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, container := range []string{"c1", "c2"} {
		dir := filepath.Join(locations.Mesos, "slaves/S1/frameworks/F1/executors/e1/runs", container)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "task.json"), launch, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, failed := gatherText(t, NewHost(locations).Gather)
	const want = `dewar_task_info{id="web-1",job_instance="2",key="www/prod/web",task="c1"} 1
dewar_task_info{id="web-1",job_instance="2",key="www/prod/web",task="c2"} 1
`
	if failed || !strings.Contains(got, want) {
		t.Errorf("got (failed: %v)\n%s\nwant\n%s", failed, got, want)
	}
}

func TestVolumeMetrics(t *testing.T) {
	const written, size = 1 << 20, 8 << 20
	locations, volume := taskdir.Locations{Root: t.TempDir(), Mesos: t.TempDir()}, t.TempDir()
	db := task.DefaultTask()
	db.Name, db.Processes = "db", []task.Process{task.DefaultProcess()}
	db.Processes[0].Name, db.Processes[0].Cmdline = "p", "true"
	db.Storage = []task.Storage{{Name: "data", Size: size}}
	launch, err := task.Launch{Version: task.LaunchVersion, ID: "db-1", Task: db}.Encode()
	dir := filepath.Join(locations.Mesos, "slaves/S1/frameworks/F1/executors/e1/runs/c1")
	err = errors.Join(err, os.MkdirAll(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "task.json"), launch, 0o644),
		os.Symlink(volume, filepath.Join(dir, db.Storage[0].ContainerPath())),
		os.WriteFile(filepath.Join(volume, "table"), make([]byte, written), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	host, values := NewHost(locations), map[string]float64{}
	wait.Until(t, "the volume to be measured", func() bool {
		families, err := host.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			values[f.GetName()] = f.Metric[0].GetGauge().GetValue()
		}
		return values["dewar_volume_size_bytes"] == size
	})
	if used, free := values["dewar_volume_used_bytes"], values["dewar_volume_free_bytes"]; used < written || used+free != size {
		t.Errorf("got %v bytes used and %v free", used, free)
	}
}
