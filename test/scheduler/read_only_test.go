package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The disk of an agent turns read-only, and then a server and a batch task exit there. The agent reports
// the exit of their containers or, if it aborts because it cannot store that, is lost.
func TestReadOnlyAgent(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	failAgentDisk(t, mesostest.MountDisk, mesostest.Disk.Fail)
}

// The same holds for XFS, which shuts down instead.
func TestShutDownAgent(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	failAgentDisk(t, mesostest.MountXFS, mesostest.Disk.ShutDown)
}

func failAgentDisk(t *testing.T, mount func(testing.TB, string) mesostest.Disk, fail func(mesostest.Disk)) {
	config := quickAgentLoss(2)
	config.Master.MaxPingTimeouts *= 10 // both agents must survive a busy host
	config.Dir = t.TempDir()
	disk := mount(t, config.Dir)
	f := newClusterOf(t, config, false).withScheduler()
	if err := f.StopAgent(1); err != nil {
		t.Fatal(err)
	}
	f.waitFor("the second agent to be inactive", func() bool { return f.activeAgents() == 1 })

	gate := filepath.Join(t.TempDir(), "gate")
	exitOnFailedDisk := fmt.Sprintf("until test -e %s && ! touch probe; do sleep 0.1; done", gate)
	file, key := f.writeService("instances: 1", fmt.Sprintf("restart: always, cmdline: ': {{ports.http}}; %s; exit 1'", exitOnFailedDisk))
	f.newCLIUser().dewar(0, "job", "create", file)
	batch := f.createBatch("batch", 1, exitOnFailedDisk)
	listedTasks := func() (ids []string) {
		endpoints, err := f.ListEndpoints(t.Context(), key, "http")
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range endpoints {
			ids = append(ids, e.Task)
		}
		return ids
	}
	// No status update may be outstanding, because that would make the agent abort by itself.
	f.waitFor("both tasks to be ready", func() bool {
		ready := f.running(batch)[0].Ready
		return len(listedTasks()) == 1 && ready != nil && *ready
	})
	deadServer, deadBatch := listedTasks()[0], f.running(batch)[0]
	if err := f.StartAgent(1); err != nil {
		t.Fatal(err)
	}

	fail(disk)
	if err := os.WriteFile(gate, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f.waitFor("a replacement in the endpoints", func() bool {
		listed := listedTasks()
		return len(listed) == 1 && !slices.Contains(listed, deadServer)
	})
	f.waitFor("the batch task to end", func() bool {
		var task v1.Task
		f.mustDo(http.MethodGet, "/v1/tasks/"+deadBatch.ID, nil, &task)
		return task.Status == v1.TaskFailed || task.Status == v1.TaskLost
	})
}

// activeAgents returns how many agents the master considers active.
func (f *fixture) activeAgents() (n int) {
	for _, agent := range f.queryMaster("GET_AGENTS").GetAgents.Agents {
		if agent.Active {
			n++
		}
	}
	return n
}
