package thrift

import (
	"cmp"
	"slices"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// taskQuery selects the tasks that match all of its nonzero fields.
type taskQuery struct {
	Name        string        `thrift:"2"`
	IDs         []string      `thrift:"4,set"`
	Statuses    []wire.Status `thrift:"5,set"`
	Instances   []int         `thrift:"7,set"`
	Environment string        `thrift:"9"`
	Hosts       []string      `thrift:"10,set"`
	Jobs        []wire.JobKey `thrift:"11,set"`
	Offset      int           `thrift:"12"`
	Limit       int           `thrift:"13"`
	Role        string        `thrift:"14"`
}

// setFilter returns a membership test. An empty set matches everything.
func setFilter[T comparable](members []T) func(T) bool {
	set := make(map[T]bool, len(members))
	for _, m := range members {
		set[m] = true
	}
	return func(v T) bool { return len(set) == 0 || set[v] }
}

// matches reports whether got equals want, or want is the zero value.
func matches[T comparable](want, got T) bool { return cmp.Or(want, got) == got }

// paginate returns one page of a list. A limit of 0 means no limit.
func paginate[T any](items []T, offset, limit int) []T {
	items = items[min(max(offset, 0), len(items)):]
	if limit > 0 && limit < len(items) {
		return items[:limit]
	}
	return items
}

type foundTask struct {
	*fsm.Task
	config   *fsm.Config
	failures int
}

// findTasks returns the tasks that match q, oldest first.
func (c *call) findTasks(q taskQuery) (found []foundTask) {
	id, status, instance, host, job := setFilter(q.IDs), setFilter(q.Statuses), setFilter(q.Instances), setFilter(q.Hosts), setFilter(q.Jobs)
	c.reader.View(func(s *fsm.State) {
		for key, j := range s.Jobs {
			if k := wireKey(key); !job(k) || !matches(q.Role, k.Role) || !matches(q.Environment, k.Environment) || !matches(q.Name, k.Name) {
				continue
			}
			for _, t := range s.TasksOf(key) {
				if !id(t.ID) || !instance(t.Instance) || !host(t.Host) || !status(statusOf(t.Status)) {
					continue
				}
				match := foundTask{Task: t, config: j.Configs[t.Revision]}
				if inst := s.Instances[t.Slot()]; inst != nil && inst.Task == t.ID {
					match.failures = inst.Failures
				}
				found = append(found, match)
			}
		}
	})
	slices.SortFunc(found, func(a, b foundTask) int { return cmp.Compare(a.Number, b.Number) })
	return paginate(found, q.Offset, q.Limit)
}

func statusOf(s fsm.Status) wire.Status { return wire.StatusOf(string(s)) }

func (c *call) getTasksStatus(in field1[taskQuery], out *result) error {
	found := c.findTasks(in.Value)
	tasks := make([]wire.ScheduledTask, len(found))
	for i, t := range found {
		tasks[i] = exportTask(t.Task, c.taskConfig(t.config))
		tasks[i].FailureCount = t.failures
	}
	out.Tasks = &field1[[]wire.ScheduledTask]{tasks}
	return nil
}

// ScheduledTask returns a task as Aurora describes it, with the secrets of its configuration.
func ScheduledTask(t *fsm.Task, config *fsm.Config) wire.ScheduledTask {
	return exportTask(t, exportConfig(config, &config.Job))
}

func exportTask(t *fsm.Task, config wire.TaskConfig) wire.ScheduledTask {
	out := wire.ScheduledTask{Status: statusOf(t.Status), AncestorID: t.Ancestor, AssignedTask: wire.AssignedTask{
		TaskID: t.ID, SlaveID: t.Agent, SlaveHost: t.Host, Task: config, AssignedPorts: t.Ports, InstanceID: t.Instance,
	}}
	for _, e := range t.Events {
		out.TaskEvents = append(out.TaskEvents, wire.TaskEvent{Timestamp: e.At.UnixMilli(), Status: statusOf(e.Status), Message: wording.Reword(e.Message)})
		if e.Status == fsm.TaskPartitioned {
			out.TimesPartitioned++
		}
	}
	return out
}

func (c *call) getTasksWithoutConfigs(in field1[taskQuery], out *result) error {
	err := c.getTasksStatus(in, out)
	for i := range out.Tasks.Value {
		out.Tasks.Value[i].AssignedTask.Task.ExecutorConfig = wire.ExecutorConfig{}
	}
	return err
}

// pendingGroup is a set of tasks that are pending for the same reason.
type pendingGroup struct {
	Name    fsm.Key  `json:"name"`
	Tasks   []string `json:"taskIds"`
	Penalty int      `json:"penaltyMs"` // always 0
	Reason  string   `json:"reason"`
}

func (c *call) pendingGroups(q taskQuery) ([]*pendingGroup, error) {
	q.Statuses = []wire.Status{statusOf(fsm.TaskPending)}
	groups, known := []*pendingGroup{}, map[*fsm.Config]*pendingGroup{}
	for _, t := range c.findTasks(q) {
		if known[t.config] == nil {
			vetoes, err := c.reader.Vetoes(c.r.Context(), t.Task)
			if err != nil {
				return nil, codedError{codeTransient, err}
			}
			known[t.config] = &pendingGroup{Name: t.Job, Reason: vetoes.String()}
			groups = append(groups, known[t.config])
		}
		known[t.config].Tasks = append(known[t.config].Tasks, t.ID)
	}
	return groups, nil
}

type pendingReason struct {
	Task   string `thrift:"1"`
	Reason string `thrift:"2"`
}

func (c *call) getPendingReason(in field1[taskQuery], out *result) error {
	groups, err := c.pendingGroups(in.Value)
	out.Pending = &setOf[pendingReason]{}
	for _, g := range groups {
		for _, id := range g.Tasks {
			out.Pending.Items = append(out.Pending.Items, pendingReason{id, g.Reason})
		}
	}
	return err
}
