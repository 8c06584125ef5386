package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

const (
	maxUsageRequests = 256             // to observers, at a time, for all clients together
	hostUsageTimeout = 2 * time.Second // for one observer
	usageTimeout     = 4 * time.Second // for all observers; a client waits five seconds
)

// UsageReader measures tasks on their hosts.
type UsageReader interface {
	// ReadUsage returns an element for each container, of which only Used, Limits and Error are
	// read. It must return when ctx is done.
	ReadUsage(ctx context.Context, host string, containers []taskdir.Container) ([]v1.TaskUsage, error)
}

// UsageQuery selects tasks for Usage.
type UsageQuery struct {
	Job       string // pattern of job keys; "" matches all jobs
	Instances []int  // empty means all
}

// hostTasks are the tasks to measure on one host. Its slices are parallel.
type hostTasks struct {
	containers []taskdir.Container
	usage      []v1.TaskUsage
}

// Usage measures the running tasks that q selects. Nothing is stored.
func (s *Service) Usage(ctx context.Context, p Principal, q UsageQuery) (v1.Usage, error) {
	match, err := authorizeList(p, q.Job)
	if err != nil {
		return v1.Usage{}, err
	}
	if s.config.Usage == nil {
		return v1.Usage{}, ErrNoObservers
	}
	hosts := findRunningTasks(s.store, match, q.Instances)
	var volumes map[string][]v1.Volume
	var wg sync.WaitGroup
	wg.Go(func() { volumes = s.measureVolumesOf(ctx, match, q.Instances) })
	failed := queryHosts(ctx, s.usageSlots, hosts, s.measureTasks)
	wg.Wait()
	out := v1.Usage{Tasks: []v1.TaskUsage{}}
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		out.Tasks = append(out.Tasks, hosts[name].usage...)
		if err := failed[name]; err != nil {
			out.Problems = append(out.Problems, v1.UsageProblem{Host: name, Error: task.TruncateMessage(err.Error())})
		}
	}
	for i, u := range out.Tasks {
		if own := volumes[u.ID]; own != nil {
			out.Tasks[i].Volumes = &own
		}
	}
	slices.SortFunc(out.Tasks, func(a, b v1.TaskUsage) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.ID, b.ID))
	})
	return redacted(p, NoJob, out), nil
}

// findRunningTasks returns the selected tasks by host, with what the scheduler knows about them.
func findRunningTasks(st *store.Store, match func(fsm.Key) bool, instances []int) map[string]*hostTasks {
	selected := map[int]bool{}
	for _, i := range instances {
		selected[i] = true
	}
	hosts := map[string]*hostTasks{}
	st.View(func(state *fsm.State) {
		for key, j := range state.Jobs {
			if !match(key) {
				continue
			}
			for _, t := range state.TasksOf(key) {
				isSelected := len(selected) == 0 || selected[t.Instance]
				if !isSelected || !IsMeasurable(t) {
					continue
				}
				h := cmp.Or(hosts[t.Host], &hostTasks{})
				h.containers = append(h.containers, taskdir.Container{Agent: t.Agent, Framework: state.Framework, Executor: t.ExecutorID()})
				h.usage = append(h.usage, newTaskUsage(state, t, j.Configs[t.Revision]))
				hosts[t.Host] = h
			}
		}
	})
	return hosts
}

// IsMeasurable reports whether Usage includes a task: whether it may have processes.
func IsMeasurable(t *fsm.Task) bool {
	return t.Status.Active() && t.Agent != "" && t.Status != fsm.TaskAssigned
}

// newTaskUsage returns a task's usage before it is measured. config may be nil.
func newTaskUsage(state *fsm.State, t *fsm.Task, config *fsm.Config) v1.TaskUsage {
	u := v1.TaskUsage{ID: t.ID, Job: string(t.Job), Instance: t.Instance, Host: t.Host}
	if t.Health != nil {
		u.Restarts = new(t.Health.Restarts)
		if inst := state.Instances[t.Slot()]; inst != nil && inst.Task == t.ID { // count earlier tasks too, as the job's status does
			u.Restarts = new(InstanceHealth(state, t.Slot(), time.Now()).Restarts)
		}
	}
	if config != nil {
		limits := config.Job.Task.Limits()
		u.Limits = v1.Resources{CPU: &limits.CPU, RAM: new(int64(limits.RAM))} // a job must set both
		if limits.Disk > 0 {
			u.Limits.Disk = new(int64(limits.Disk))
		}
	}
	return u
}

// queryHosts calls query for all hosts concurrently, and returns the errors by host.
func queryHosts[T any](ctx context.Context, slots chan struct{}, hosts map[string]T, query func(context.Context, string, T) error) map[string]error {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	names := slices.Collect(maps.Keys(hosts))
	errs := make([]error, len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		select {
		case slots <- struct{}{}:
			wg.Go(func() {
				defer func() { <-slots }()
				ctx, cancel := context.WithTimeout(ctx, hostUsageTimeout)
				defer cancel()
				errs[i] = query(ctx, name, hosts[name])
				if errs[i] != nil && ctx.Err() != nil {
					errs[i] = fmt.Errorf("the observer did not respond in time (limit %v)", hostUsageTimeout)
				}
			})
		case <-ctx.Done():
			errs[i] = fmt.Errorf("not queried within %v, because too many hosts are being measured; select fewer jobs", usageTimeout)
		}
	}
	wg.Wait()
	failed := map[string]error{}
	for i, err := range errs {
		if err != nil {
			failed[names[i]] = err
		}
	}
	return failed
}

func (s *Service) measureTasks(ctx context.Context, host string, h *hostTasks) error {
	measured, err := s.config.Usage.ReadUsage(ctx, host, h.containers)
	if err != nil {
		return err
	}
	for i, m := range measured {
		u := &h.usage[i]
		u.Used = m.Used
		u.Error = task.TruncateMessage(m.Error)
		u.OOMKilledAt = m.OOMKilledAt
		// The host's limits differ from the job's after "dewar resize".
		u.Limits.RAM = cmp.Or(m.Limits.RAM, u.Limits.RAM)
		u.Limits.Disk = cmp.Or(m.Limits.Disk, u.Limits.Disk)
	}
	return nil
}
