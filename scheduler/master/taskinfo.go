package master

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// taskInfo returns the TaskInfo for a task (see docs/reference/executor-protocol.md). It removes the
// task's resources from pool.
func (s *session) taskInfo(l leader.Launched, framework string, pool *resourcePool) (mesos.TaskInfo, error) {
	job := &l.Config.Job
	_, _, name := l.Task.Job.Parts()
	assignment := task.Assignment{
		Job:      task.JobKey{Cluster: job.Cluster, Role: job.Role, Environment: job.Environment, Name: name},
		Instance: l.Task.Instance, Task: job.Task, Ports: l.Task.Ports,
		ShutdownDelay: job.ShutdownDelay, Volumes: l.Identities, Service: job.Service,
	}
	if job.RestartBudget != nil {
		assignment.RestartBudgetTimeout = job.RestartBudget.Timeout
	}
	data, err := assignment.Encode()
	if err != nil {
		return mesos.TaskInfo{}, err
	}
	left := slices.Clone(*pool)
	r := job.Task.Limits()
	own, err := left.allocate(place.Resources{CPU: r.CPU, RAM: r.RAM, Disk: r.Disk, GPU: r.GPU}, slices.Collect(maps.Values(l.Task.Ports)))
	if err != nil {
		return mesos.TaskInfo{}, fmt.Errorf("allocate task resources: %w", err)
	}
	overhead, err := left.allocate(s.Executor.Overhead, nil)
	if err != nil {
		return mesos.TaskInfo{}, fmt.Errorf("allocate executor resources: %w", err)
	}
	*pool = left
	return mesos.TaskInfo{
		Name: name, TaskID: mesos.TaskID{Value: l.Task.ID}, AgentID: mesos.AgentID{Value: l.Task.Agent},
		Resources: own, Data: data, Executor: s.executorInfo(l, framework, overhead),
		Labels: taskLabels(l.Config), Discovery: discoveryInfo(l),
	}, nil
}

func (s *session) executorInfo(l leader.Launched, framework string, resources []mesos.Resource) *mesos.ExecutorInfo {
	shell, x, source := false, s.Executor, "dewar"
	command := &mesos.CommandInfo{
		Shell: &shell, Value: &x.Shim, User: &s.User,
		Arguments: append([]string{filepath.Base(x.Shim), "--", x.Program}, x.Arguments...),
	}
	if len(x.Environment) > 0 {
		command.Environment = &mesos.Environment{}
		for _, name := range slices.Sorted(maps.Keys(x.Environment)) {
			value := x.Environment[name]
			command.Environment.Variables = append(command.Environment.Variables, mesos.Environment_Variable{Name: name, Value: &value})
		}
	}
	id := l.Task.ExecutorID()
	role, environment, name := l.Task.Job.Parts()
	return &mesos.ExecutorInfo{
		Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: id}, FrameworkID: &mesos.FrameworkID{Value: framework},
		Name: &source, Source: &id, Command: command, Resources: resources,
		Labels:              &mesos.Labels{Labels: []mesos.Label{{Key: sourceLabel, Value: new(fmt.Sprintf("%s.%s.%s.%d", role, environment, name, l.Task.Instance))}}},
		ShutdownGracePeriod: &mesos.DurationInfo{Nanoseconds: int64(shutdownGrace(&l.Config.Job.Task))},
	}
}

// shutdownGrace returns how long an agent waits for an executor that it shuts down. The agent's
// own default is 5 seconds, which few tasks can stop in. The result overrides the agent's
// --executor_shutdown_grace_period: it is 90 seconds, or finalization_wait plus 30 if that is longer.
func shutdownGrace(t *task.Task) time.Duration {
	const (
		minStopTime = time.Minute // the executor's default grace period for a kill
		maxStopTime = 24 * time.Hour
		reportTime  = 30 * time.Second // for the executor to report the result and exit
	)
	return min(max(time.Duration(t.FinalizationWait), minStopTime), maxStopTime) + reportTime
}
