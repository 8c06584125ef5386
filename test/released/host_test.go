package released

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/wait"
)

// host is a system without a scheduler.
type host struct {
	*workspace
}

func startHost(t *testing.T, bin string) system {
	return host{newWorkspace(t, bin)}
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
