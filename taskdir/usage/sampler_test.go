package usage

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/readcount"
)

// writeRunningTask writes a task without cgroups that has one running process.
func writeRunningTask(t *testing.T, dir task.Dir, pid int, start uint64) {
	t.Helper()
	p := task.DefaultProcess()
	p.Name, p.Cmdline = "web", "sleep 1000"
	spec := task.DefaultTask()
	spec.Name, spec.Processes = "some", []task.Process{p}
	launch := task.Launch{ID: filepath.Base(string(dir)), Task: spec, Groups: task.CgroupsNone, Launched: time.Now().UnixNano()}
	data, err := launch.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(string(dir), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir.TaskJSON(), data, 0o644); err != nil {
		t.Fatal(err)
	}
	boot, err := proc.BootID()
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(dir.Journal(), journal.Options{Reserve: -1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	id := task.RunID{Process: "web"}
	for i, r := range []machine.Record{
		machine.Created{ID: launch.ID, Name: "some", Format: 1}, machine.Attached{Pid: 1, Version: "test", BootID: boot},
		machine.Forking{RunID: id}, machine.Started{RunID: id, Pid: pid, Start: int64(start)},
	} {
		at := machine.Instant{Boot: int64(i + 1), Wall: int64(i + 1)}
		if err := j.Append(journal.Ordinary, machine.Encode(uint64(i+1), at, r)); err != nil {
			t.Fatal(err)
		}
	}
}

// The host's process table is read once, regardless of the number of tasks without cgroups.
func TestSamplerReadsProcessTableOnce(t *testing.T) {
	pid, start := startBusyProcess(t)
	root := t.TempDir()
	const tasks, others = 20, 300
	readcount.StartIdleProcesses(t, others)
	for i := range tasks {
		writeRunningTask(t, task.Dir(filepath.Join(root, fmt.Sprintf("some-%d", i))), pid, start)
	}
	s := &Sampler{Locations: taskdir.Locations{Root: root}}
	defer s.Close()
	if _, err := s.Next(); err != nil { // the first call reads the journals
		t.Fatal(err)
	}
	before := readcount.Reads(t, os.Getpid())
	all, err := s.Next()
	n := readcount.Reads(t, os.Getpid()) - before
	if err != nil {
		t.Fatalf("Next: %v", err)
	}
	if len(all) != tasks {
		t.Fatalf("number of tasks = %v, want %v", len(all), tasks)
	}
	if all[0].Err != nil {
		t.Fatalf("sample the first task: %v", all[0].Err)
	}
	if all[0].Sample.Source != SourceProcesses {
		t.Fatalf("Source = %v, want %v", all[0].Sample.Source, SourceProcesses)
	}
	if all[0].Sample.Task.Pids != 2 {
		t.Fatalf("Task.Pids = %v, want 2", all[0].Sample.Task.Pids)
	}
	if n > tasks*others {
		t.Errorf("%d reads for %d tasks on a host with %d other processes", n, tasks, others)
	}
}
