package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// victims are the tasks that may be ended for others, by agent: first those of the lowest tier
// and priority, and of these the youngest.
type victims map[string][]victim

type victim struct {
	task *Task
	*kind
}

// kind is what all victims with a configuration have in common.
type kind struct {
	place.Victim
	config  *Config
	limited bool // the sla_policy of its job says how many may be ended
	yields  bool // to the job that places are looked for
}

// victims returns those on some agents, but not on one from which an offer is still to come.
func (l *Leader) victims(now time.Time, agents []string, d *Decision) (victims, map[*Config]*kind) {
	all, changing, kinds := victims{}, map[string]bool{}, map[*Config]*kind{}
	for _, launch := range d.Launches {
		changing[launch.Agent] = true
	}
	var ids []string
	for _, agent := range agents {
		ids = append(ids, l.tasksOn[agent]...)
	}
	for _, id := range ids {
		switch t := l.s.Tasks[id]; {
		case t.Status == TaskAssigned, t.Status == TaskKilling, t.Status == TaskPartitioned, now.Sub(t.Since()) < offersLate:
			changing[t.Agent] = true
		case l.s.endable(t) && !l.s.spared(t, now):
			config := l.s.Config(t)
			if kinds[config] == nil {
				kinds[config] = kindOf(config)
				kinds[config].limited = l.s.policyOf(t.Job) != nil
			}
			all[t.Agent] = append(all[t.Agent], victim{t, kinds[config]})
		}
	}
	for agent := range changing {
		delete(all, agent)
	}
	for _, list := range all {
		slices.SortFunc(list, func(a, b victim) int {
			return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(b.task.Number, a.task.Number))
		})
	}
	return all, kinds
}

func kindOf(c *Config) *kind {
	v := place.Victim{Rank: int64(c.Job.Priority), Room: roomOf(c), Ports: len(c.Ports)}
	if c.Job.Tier == task.Preferred {
		v.Rank += 1 << 33 // above any priority
	}
	return &kind{Victim: v, config: c}
}

// yielding returns those on an agent that may be ended together for the job that places are
// looked for.
func (all victims) yielding(s spares, agent string) (some []place.Victim) {
	serving := map[Key]int{}
	for _, v := range all[agent] {
		if !v.yields {
			continue
		}
		if v.limited && s.serves(v.task) {
			if serving[v.task.Job]++; serving[v.task.Job] > s.of(v.task.Job) {
				continue
			}
		}
		one := v.Victim
		one.Task = v.task.ID
		some = append(some, one)
	}
	return some
}

// indexAgent updates tasksOn. old and now are as in taskChanged.
func (l *Leader) indexAgent(old, now *Task) {
	if old != nil && now != nil && old.Agent == now.Agent {
		return
	}
	if old != nil && old.Agent != "" {
		ids := slices.DeleteFunc(l.tasksOn[old.Agent], func(id string) bool { return id == old.ID })
		if l.tasksOn[old.Agent] = ids; len(ids) == 0 {
			delete(l.tasksOn, old.Agent)
		}
	}
	if now != nil && now.Agent != "" {
		made(&l.tasksOn)
		l.tasksOn[now.Agent] = append(l.tasksOn[now.Agent], now.ID)
	}
}
