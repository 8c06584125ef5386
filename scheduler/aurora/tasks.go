package aurora

import (
	"cmp"
	"slices"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
)

// taskQuery selects the tasks that meet all of its fields that are set.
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

// among returns a test for membership, which everything passes if there are no members.
func among[T comparable](members []T) func(T) bool {
	set := make(map[T]bool, len(members))
	for _, m := range members {
		set[m] = true
	}
	return func(v T) bool { return len(set) == 0 || set[v] }
}

// fits reports whether a value is the wanted one, or none is wanted.
func fits[T comparable](wanted, is T) bool { return cmp.Or(wanted, is) == is }

// part returns one page of a list; a limit of 0 is none.
func part[T any](all []T, offset, limit int) []T {
	if all = all[min(max(offset, 0), len(all)):]; limit > 0 && limit < len(all) {
		return all[:limit]
	}
	return all
}

type foundTask struct {
	*core.Task
	config   *core.Config
	failures int
}

// find returns tasks, the oldest first.
func (c *call) find(q taskQuery) (found []foundTask) {
	id, status, instance, host, job := among(q.IDs), among(q.Statuses), among(q.Instances), among(q.Hosts), among(q.Jobs)
	c.Store.View(func(s *core.State) {
		for key, j := range s.Jobs {
			if k := jobKey(key); !job(k) || !fits(q.Role, k.Role) || !fits(q.Environment, k.Environment) || !fits(q.Name, k.Name) {
				continue
			}
			for _, t := range s.TasksOf(key) {
				if !id(t.ID) || !instance(t.Instance) || !host(t.Host) || !status(statusOf(t.Status)) {
					continue
				}
				one := foundTask{Task: t, config: j.Configs[t.Revision]}
				if inst := s.Instances[t.Slot()]; inst != nil && inst.Task == t.ID {
					one.failures = inst.Failures
				}
				found = append(found, one)
			}
		}
	})
	slices.SortFunc(found, func(a, b foundTask) int { return cmp.Compare(a.Number, b.Number) })
	return part(found, q.Offset, q.Limit)
}

func statusOf(s core.Status) wire.Status { return wire.StatusOf(string(s)) }

func (c *call) getTasksStatus(in first[taskQuery], out *result) error {
	found := c.find(in.Value)
	all := make([]wire.ScheduledTask, len(found))
	for i, t := range found {
		all[i] = wire.ScheduledTask{Status: statusOf(t.Status), FailureCount: t.failures, AncestorID: t.Ancestor, AssignedTask: wire.AssignedTask{
			TaskID: t.ID, SlaveID: t.Agent, SlaveHost: t.Host, Task: c.taskConfig(t.config), AssignedPorts: t.Ports, InstanceID: t.Instance,
		}}
		for _, e := range t.Events {
			all[i].TaskEvents = append(all[i].TaskEvents, wire.TaskEvent{Timestamp: e.At.UnixMilli(), Status: statusOf(e.Status), Message: e.Message})
			if e.Status == core.TaskPartitioned {
				all[i].TimesPartitioned++
			}
		}
	}
	out.Tasks = &first[[]wire.ScheduledTask]{all}
	return nil
}

func (c *call) getTasksWithoutConfigs(in first[taskQuery], out *result) error {
	err := c.getTasksStatus(in, out)
	for i := range out.Tasks.Value {
		out.Tasks.Value[i].AssignedTask.Task.ExecutorConfig = wire.ExecutorConfig{}
	}
	return err
}

// pendingGroup is tasks that wait for a place, for the same reason.
type pendingGroup struct {
	Name    core.Key `json:"name"`
	Tasks   []string `json:"taskIds"`
	Penalty int      `json:"penaltyMs"` // there is none here
	Reason  string   `json:"reason"`
}

func (c *call) pending(q taskQuery) ([]*pendingGroup, error) {
	q.Statuses = []wire.Status{statusOf(core.TaskPending)}
	all, known := []*pendingGroup{}, map[*core.Config]*pendingGroup{}
	for _, t := range c.find(q) {
		if known[t.config] == nil {
			vetoes, err := c.Leader.Vetoes(c.r.Context(), t.Task)
			if err != nil {
				return nil, failure{transient, err}
			}
			known[t.config] = &pendingGroup{Name: t.Job, Reason: vetoes.String()}
			all = append(all, known[t.config])
		}
		known[t.config].Tasks = append(known[t.config].Tasks, t.ID)
	}
	return all, nil
}

type pendingReason struct {
	Task   string `thrift:"1"`
	Reason string `thrift:"2"`
}

func (c *call) getPendingReason(in first[taskQuery], out *result) error {
	groups, err := c.pending(in.Value)
	out.Pending = &setOf[pendingReason]{}
	for _, g := range groups {
		for _, id := range g.Tasks {
			out.Pending.Items = append(out.Pending.Items, pendingReason{id, g.Reason})
		}
	}
	return err
}
