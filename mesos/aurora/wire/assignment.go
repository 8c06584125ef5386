package wire

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// thermosJob is the executor's data. A Thermos task decodes into a task.Task field by field.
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

// Assignment returns the task as Dewar's scheduler would assign it, with its templates and not
// yet validated. The container is omitted, because Aurora has Mesos create it.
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
		err = j.mergeIntoTask(&check, a.AssignedPorts)
	}
	if err != nil {
		return task.Assignment{}, fmt.Errorf("read executorConfig.data: %w", err)
	}
	processes, _ := payload["task"].(object)["processes"].([]any)
	for _, p := range processes {
		fields, _ := p.(object)
		if logger, _ := fields["logger"].(object); logger["mode"] == string(task.LogStandard) {
			j.Task.KeepLogs = append(j.Task.KeepLogs, fmt.Sprint(fields["name"]))
		}
	}
	k := a.Task.Job
	return task.Assignment{
		Job:      task.JobKey{Cluster: j.Cluster, Role: k.Role, Environment: k.Environment, Name: k.Name},
		Instance: a.InstanceID, Task: j.Task, Ports: a.AssignedPorts, Service: a.Task.IsService,
	}, nil
}

// KeepThermosFields removes the fields that Thermos ignores from a task, so that permission to
// submit a job to Aurora does not grant control over users or mounts.
func KeepThermosFields(body object) {
	keepFields(body, "name", "processes", "constraints", "resources", "max_failures", "max_concurrency", "finalization_wait")
	processes, _ := body["processes"].([]any)
	for _, p := range processes {
		keepFields(p, "name", "cmdline", "max_failures", "daemon", "ephemeral", "min_duration", "final", "logger")
	}
}

func keepFields(v any, names ...string) {
	o, _ := v.(object)
	maps.DeleteFunc(o, func(name string, _ any) bool { return !slices.Contains(names, name) })
}

// mergeIntoTask moves Aurora's job-level settings into the task. As in Thermos, a check or
// lifecycle request on a port that the task does not have is skipped.
func (j *thermosJob) mergeIntoTask(check *task.Check, assigned map[string]int) error {
	t := &j.Task
	if a := j.Announce; a != nil {
		t.Announce = &a.Announce
		if a.PortMap != nil {
			t.Announce.PortMap = map[string]task.Port{}
		}
		for name, port := range a.PortMap {
			t.Announce.PortMap[name] = task.Port(fmt.Sprint(port))
		}
	}
	ports := t.Announce.Ports(assigned)
	check.MinConsecutiveSuccesses = cmp.Or(check.MinConsecutiveSuccesses, 1)
	check.Shell = j.Health.Checker.Shell.Command
	if check.Shell != "" {
		t.Check = check
	} else if h := j.Health.Checker.HTTP; task.HealthPort.Number(ports) != 0 {
		t.Check, check.HTTP = check, &task.HTTPCheck{Method: "GET", Endpoint: h.Endpoint, Expect: h.Expect, Code: h.Code}
	}
	t.FillIn()
	t.FinalizationWait = max(task.MinCallTimeout, t.FinalizationWait)
	for i := range t.Processes {
		t.Processes[i].Cmdline = cmp.Or(t.Processes[i].Cmdline, "true")
		t.Processes[i].StopTimeout = t.FinalizationWait // Thermos has no other limit
	}
	if t.Announce != nil {
		t.FinalizationWait += task.MinCallTimeout
	}

	lifecycle := task.DefaultHTTPLifecycle()
	if l := j.Lifecycle; l != nil {
		if l.HTTP == nil {
			return nil
		}
		waits := struct {
			First  *task.Duration `json:"graceful_shutdown_wait_secs"`
			Second *task.Duration `json:"shutdown_wait_secs"`
		}{&lifecycle.GracefulShutdownWait, &lifecycle.ShutdownWait}
		if err := cmp.Or(json.Unmarshal(l.HTTP, &lifecycle), json.Unmarshal(l.HTTP, &waits)); err != nil {
			return err
		}
	}
	if lifecycle.Port.Number(ports) != 0 {
		t.Lifecycle = &task.Lifecycle{HTTP: &lifecycle}
		t.FinalizationWait += max(task.MinCallTimeout, lifecycle.GracefulShutdownWait) + max(task.MinCallTimeout, lifecycle.ShutdownWait) // in Thermos the wait starts after the lifecycle requests
	}
	return nil
}
