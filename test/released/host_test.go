package released

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// TestSameCommandsOnHost compares the last release with the tree, without a cluster.
func TestSameCommandsOnHost(t *testing.T) {
	needs.Time(t)
	const version = " --bind version=1|version=2|version=broken"
	compareSequences(t, scenario{
		start: startHost,
		first: "run --detach --wait --task web --bind version=1 jobs.yaml",
		changes: []string{
			"run --detach --replace --wait| --task web|api jobs.yaml" + version,
			"run --detach --replace --atomic --task web|api jobs.yaml" + version,
			"run --detach --replace --atomic| --task-id=api --task api jobs.yaml" + version,
			"run --detach --task web jobs.yaml" + version,
			"run --detach| --task migrate jobs.yaml" + version,
			"stop web|api|migrate",
			"kill --now| web|api",
			"start web|api|migrate",
			"restart web|api|migrate",
			"stop|start|restart|reload web|api server",
			"rm web|api|migrate",
			"resume|upgrade --all",
			passDays,
		},
		queries: []string{
			"status|why|logs web|api|migrate",
			"wait migrate",
			"exec web|api -- true|false",
		},
		script: []scriptLine{
			{"run --detach --wait --task web --bind version=1 jobs.yaml", "web/0@1"},
			{"run --detach --replace --atomic --task web --bind version=broken jobs.yaml", "web/0@1"},
			{"restart web", "web/0@1"},
			{"run --detach --replace --atomic --task web --bind version=2 jobs.yaml", "web/0@2"},
			{"run --detach --wait --task-id=api --task api --bind version=1 jobs.yaml", "api/0@1"},
			{"run --detach --replace --atomic --task-id=api --task api --bind version=broken jobs.yaml", "api/0@1"},
		},
	}, 2, 40)
}

// host is a system without a scheduler.
type host struct {
	*workspace
}

func startHost(t *testing.T, bin string) system {
	return host{newWorkspace(t, bin)}
}

// passDays runs gc, which is all that a host does about age.
func (h host) passDays() {
	h.mustRun("gc", "--max-age", "1ns")
}

// hostTask is a part of the output of dewar status --json.
type hostTask struct {
	ID         string                 `json:"id"`
	State      machine.TaskState      `json:"state"`
	Shim       int                    `json:"shim"`
	Supervisor int                    `json:"brain"`
	Processes  []machine.ProcessState `json:"processes"`
}

// tasks returns all tasks with their processes.
func (h host) tasks() []hostTask {
	entries, err := os.ReadDir(h.path("tasks"))
	if err != nil {
		h.t.Fatal(err)
	}
	args := []string{"status", "--json"}
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), ".") {
			args = append(args, entry.Name())
		}
	}
	var tasks []hostTask
	for line := range strings.Lines(h.mustRun(args...)) {
		var t hostTask
		if err := json.Unmarshal([]byte(line), &t); err != nil {
			h.t.Fatalf("%v in %s", err, line)
		}
		tasks = append(tasks, t)
	}
	return tasks
}

func (h host) settle() workloads {
	return h.awaitWorkloads(func() (servers int, err error) {
		for _, t := range h.tasks() {
			if t.hasExited() {
				continue
			}
			server := t.Processes[len(t.Processes)-1]
			switch {
			case t.State != machine.Active || server.Name != "server" || server.RestartPending:
				return 0, fmt.Errorf("%s is changing", t.ID)
			case server.HeldBy == "" && server.State == machine.Running:
				servers++
			case server.HeldBy == "" || server.State != machine.Waiting:
				return 0, fmt.Errorf("the server of %s is %s", t.ID, server.State)
			}
		}
		return servers, nil
	})
}

// hasExited reports whether the task has finished, and no program uses its directory.
func (t hostTask) hasExited() bool {
	return t.State.IsTerminal() && t.Shim == 0 && t.Supervisor == 0
}

func (h host) stop() {
	wait.Until(h.t, "all tasks to exit", func() bool {
		exited := true
		for _, t := range h.tasks() {
			if !t.hasExited() {
				h.mustRun("kill", "--now", t.ID)
				exited = false
			}
		}
		return exited
	})
}
