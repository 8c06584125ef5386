package cluster_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/cluster"
)

const web = "www/prod/web"

// fixture is a cluster in a scripted test.
type fixture struct {
	*testing.T
	*cluster.Cluster
}

func run(t *testing.T, config cluster.Config, test func(fixture)) {
	cluster.Run(t, config, func(t *testing.T, c *cluster.Cluster) { test(fixture{t, c}) })
}

// taskOf returns the task field of a job with one process.
func taskOf(resources, process string) string {
	return fmt.Sprintf("task: {resources: {ram: 64MB, disk: 64MB, %s}, processes: [{name: app, %s}]}", resources, process)
}

// serviceOf returns the fields of a service that needs little CPU and has no checks.
func serviceOf(instances int, process string) string {
	return fmt.Sprintf("service: true, instances: %d, %s", instances, taskOf("cpu: 0.1", process))
}

// create creates a job and waits for it. It returns the job's key.
func (f fixture) create(name, fields string) string {
	f.Helper()
	f.Dewar("job", "create", "--wait", f.JobFile(name, fields))
	return "www/prod/" + name
}

// expect runs the CLI, and checks its exit status and that it prints each of the texts.
func (f fixture) expect(wantStatus int, command string, texts ...string) {
	f.Helper()
	output, status := f.TryDewar(strings.Fields(command)...)
	if status != wantStatus || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) }) {
		f.Fatalf("dewar %s exited with status %d, want %d and %q in:\n%s", command, status, wantStatus, texts, output)
	}
}

// must panics if a request has failed.
func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

// withStatus returns the newest tasks of a job's instances that have a status, by instance.
func (f fixture) withStatus(job, status string) map[int]v1.Task {
	found := map[int]v1.Task{}
	for _, i := range must(f.Client.JobStatus(f.Context(), job)).Each {
		if i.Task != nil && i.Task.Status == status {
			found[i.Instance] = *i.Task
		}
	}
	return found
}

// runsExactly reports whether these instances are RUNNING, and no other task of the job is alive.
func (f fixture) runsExactly(job string, instances []int) bool {
	alive := f.Tasks(job)
	if len(alive) != len(instances) {
		return false
	}
	running := f.withStatus(job, "RUNNING")
	for i, task := range alive {
		if task.Instance != instances[i] || running[task.Instance].ID != task.ID {
			return false
		}
	}
	return len(running) == len(instances)
}

// awaitRunning waits until a job has exactly n tasks, one for each instance, and returns them.
func (f fixture) awaitRunning(job string, n int) []*cluster.Task {
	f.Helper()
	f.Until(fmt.Sprintf("%d running instances of %s", n, job), func() bool { return f.runsExactly(job, upTo(n)) })
	return f.Tasks(job)
}

func upTo(n int) (numbers []int) {
	for i := range n {
		numbers = append(numbers, i)
	}
	return numbers
}

// countReady returns the number of instances that have a ready task.
func (f fixture) countReady(job string) int {
	ready := map[int]bool{}
	for _, task := range f.Tasks(job) {
		if task.Health().Ready {
			ready[task.Instance] = true
		}
	}
	return len(ready)
}

// countOn returns the number of a job's tasks that are alive on a host.
func (f fixture) countOn(job, host string) int {
	return len(slices.DeleteFunc(f.Tasks(job), func(task *cluster.Task) bool { return task.Host.Name != host }))
}

// awaitUpdate returns the job's latest update once it is over.
func (f fixture) awaitUpdate(job string) v1.Update {
	f.Helper()
	f.Until("the end of the update", func() bool { return f.lastUpdate(job).Over })
	return f.lastUpdate(job)
}

func (f fixture) lastUpdate(job string) v1.Update {
	return must(f.Client.ListUpdates(f.Context(), job))[0]
}

// callMaster calls the master's operator API.
func (f fixture) callMaster(format string, args ...any) {
	f.Helper()
	call := fmt.Sprintf(format, args...)
	resp := must(f.HTTP.Post(cluster.MasterURL+"/api/v1", "application/json", strings.NewReader(call)))
	defer resp.Body.Close()
	if body := must(io.ReadAll(resp.Body)); resp.StatusCode != http.StatusOK {
		f.Fatalf("%s: %s: %s", call, resp.Status, body)
	}
}

// restartNode kills and starts the first node, and gives it the time to subscribe.
func (f fixture) restartNode() {
	f.Nodes[0].Kill()
	f.Nodes[0].Start()
	time.Sleep(5 * time.Second)
}

func (f fixture) countLogLines(text string) int {
	return strings.Count(strings.Join(f.Cluster.Log(), "\n"), text)
}
