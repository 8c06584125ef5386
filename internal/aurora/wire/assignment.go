package wire

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// thermosJob is the executor's data. Thermos' tasks are tasks of ours, field by field.
type thermosJob struct {
	Cluster  string
	Task     task.Task
	Announce *struct {
		task.Announce
		PortMap map[string]any `json:"portmap"` // names and numbers
	}
	Health    healthConfig `json:"health_check_config"`
	Lifecycle *struct{ HTTP json.RawMessage }
}

type healthConfig struct {
	Checker struct {
		HTTP  task.HTTPCheck
		Shell struct {
			Command string `json:"shell_command"`
		}
	} `json:"health_checker"`
	Grace     *task.Duration `json:"initial_interval_secs"`
	Interval  *task.Duration `json:"interval_secs"`
	Timeout   *task.Duration `json:"timeout_secs"`
	Failures  *int           `json:"max_consecutive_failures"`
	Successes *int           `json:"min_consecutive_successes"`
}

// Assignment returns the task as Dewar's scheduler would assign it, with its templates and
// not yet validated. The container is left out, because Aurora has Mesos make it.
func (a *AssignedTask) Assignment() (task.Assignment, error) {
	payload, err := a.Task.payload()
	if err != nil {
		return task.Assignment{}, err
	}
	KeepThermosFields(payload["task"].(object))
	check := task.DefaultCheck()
	j := thermosJob{Health: healthConfig{Grace: &check.InitialInterval, Interval: &check.Interval, Timeout: &check.Timeout,
		Failures: &check.MaxConsecutiveFailures, Successes: &check.MinConsecutiveSuccesses}}
	j.Health.Checker.HTTP = task.DefaultHTTP()
	data, err := json.Marshal(payload)
	if err == nil {
		err = json.Unmarshal(data, &j)
	}
	if err == nil {
		err = j.complete(&check, a.AssignedPorts)
	}
	if err != nil {
		return task.Assignment{}, fmt.Errorf("read executorConfig.data: %w", err)
	}
	k := a.Task.Job
	return task.Assignment{
		Job:      task.JobKey{Cluster: j.Cluster, Role: k.Role, Environment: k.Environment, Name: k.Name},
		Instance: a.InstanceID, Task: j.Task, Ports: a.AssignedPorts,
	}, nil
}

// KeepThermosFields removes from a task what Thermos ignores. Whoever may give Aurora a job
// does not gain a say in users or mounts by it.
func KeepThermosFields(body object) {
	keep(body, "name", "processes", "constraints", "resources", "max_failures", "max_concurrency", "finalization_wait")
	processes, _ := body["processes"].([]any)
	for _, p := range processes {
		keep(p, "name", "cmdline", "max_failures", "daemon", "ephemeral", "min_duration", "final", "logger")
	}
}

func keep(v any, names ...string) {
	o, _ := v.(object)
	maps.DeleteFunc(o, func(name string, _ any) bool { return !slices.Contains(names, name) })
}

// complete moves into the task what Aurora has beside it. As with Thermos, a check or a call
// of a port that the task does not have is skipped.
func (j *thermosJob) complete(check *task.Check, assigned map[string]int) error {
	t := &j.Task
	if a := j.Announce; a != nil {
		if t.Announce = &a.Announce; a.PortMap != nil {
			t.Announce.PortMap = map[string]task.Port{}
		}
		for name, port := range a.PortMap {
			t.Announce.PortMap[name] = task.Port(fmt.Sprint(port))
		}
	}
	ports := t.Announce.Ports(assigned)
	check.MinConsecutiveSuccesses = cmp.Or(check.MinConsecutiveSuccesses, 1)
	if check.Shell = j.Health.Checker.Shell.Command; check.Shell != "" {
		t.Check = check
	} else if h := j.Health.Checker.HTTP; task.HealthPort.Number(ports) != 0 {
		t.Check, check.HTTP = check, &task.HTTPCheck{Method: "GET", Endpoint: h.Endpoint, Expect: h.Expect, Code: h.Code}
	}
	t.FillIn()
	t.FinalizationWait = max(task.LeastCall, t.FinalizationWait)
	for i := range t.Processes {
		t.Processes[i].Cmdline = cmp.Or(t.Processes[i].Cmdline, "true")
		t.Processes[i].StopTimeout = t.FinalizationWait // Thermos has no other limit
	}
	if t.Announce != nil {
		t.FinalizationWait += task.LeastCall
	}

	calls := task.DefaultHTTPLifecycle()
	if l := j.Lifecycle; l != nil {
		if l.HTTP == nil {
			return nil
		}
		waits := struct {
			First  *task.Duration `json:"graceful_shutdown_wait_secs"`
			Second *task.Duration `json:"shutdown_wait_secs"`
		}{&calls.GracefulShutdownWait, &calls.ShutdownWait}
		if err := cmp.Or(json.Unmarshal(l.HTTP, &calls), json.Unmarshal(l.HTTP, &waits)); err != nil {
			return err
		}
	}
	if calls.Port.Number(ports) != 0 {
		t.Lifecycle = &task.Lifecycle{HTTP: &calls}
		t.FinalizationWait += max(task.LeastCall, calls.GracefulShutdownWait) + max(task.LeastCall, calls.ShutdownWait) // Thermos' begins after the calls
	}
	return nil
}
