package core

import (
	"cmp"
	"slices"
	"time"
)

// derived holds indexes of a State, which are not stored. They are updated with each
// task, and derive builds the same ones from the tasks.
type derived struct {
	jobs    map[Key]*jobIndex
	agents  map[string]int // number of remembered tasks by agent
	leaving map[Key][]mark // tasks that have not ended on machines that are drained
	staying map[string]int // number of those tasks by host
	timers  timers
}

type jobIndex struct {
	active   map[int][]mark // tasks that have not ended, by instance; usually one each
	ended    []mark         // ended tasks, in the order of their ends
	configs  map[int]int    // number of remembered tasks by revision
	running  map[string]int // number of RUNNING tasks by agent
	statuses []Status       // by instance, the status of its newest task; "" if it has none
	counts   map[Status]int // number of instances by status, from statuses
	runs     []bool         // by instance, whether it is to run
	wanted   int            // number of those
	serves   []bool         // by instance, whether its newest task serves
	serving  int            // number of those
}

// mark is the sort key of a task.
type mark struct {
	at     time.Time
	number uint64
	id     string
}

func (m mark) compare(other mark) int {
	return cmp.Or(m.at.Compare(other.at), cmp.Compare(m.number, other.number))
}

// derive builds all indexes from the State.
func (s *State) derive() {
	made(&s.Jobs)
	made(&s.Instances)
	made(&s.Tasks)
	made(&s.Agents)
	made(&s.Requests)
	s.derived = &derived{jobs: map[Key]*jobIndex{}, agents: map[string]int{}, leaving: map[Key][]mark{}, staying: map[string]int{}}
	for _, t := range s.Tasks {
		s.count(t, 1)
	}
	for slot := range s.Instances {
		s.tally(slot)
	}
	for name, at := range s.Requests {
		s.timers.add(timer{at: at.Add(keepRequests), name: name})
	}
}

// Counts returns the number of a job's instances by the status of their newest tasks. The
// map belongs to the State; do not change it.
func (s *State) Counts(job Key) map[Status]int {
	if j := s.jobs[job]; j != nil {
		return j.counts
	}
	return nil
}

// tally updates the indexes of instances after a change of one, or of its newest task.
func (s *State) tally(slot Slot) {
	index, now, runs, serves := s.jobs[slot.Job], Status(""), false, false
	if index == nil {
		return
	}
	if job, inst := s.Jobs[slot.Job], s.Instances[slot]; job != nil && inst != nil && slot.Instance < job.Size {
		runs = inst.Wanted == Runs
		if t := s.Tasks[inst.Task]; t != nil {
			now, serves = t.Status, t.Serves()
		}
	}
	for len(index.statuses) <= slot.Instance {
		index.statuses, index.runs = append(index.statuses, ""), append(index.runs, false)
		index.serves = append(index.serves, false)
	}
	index.wanted += set(&index.runs[slot.Instance], runs)
	index.serving += set(&index.serves[slot.Instance], serves)
	was := index.statuses[slot.Instance]
	if was == now {
		return
	}
	index.statuses[slot.Instance] = now
	if was != "" {
		add(index.counts, was, -1)
	}
	if now != "" {
		add(index.counts, now, 1)
	}
}

// set sets a flag, and returns by how much that changes the number of those that are set.
func set(flag *bool, to bool) int {
	was := *flag
	switch *flag = to; {
	case to == was:
		return 0
	case to:
		return 1
	}
	return -1
}

func made[K comparable, V any](m *map[K]V) {
	if *m == nil {
		*m = map[K]V{}
	}
}

// put stores a task, or deletes it if t is nil, and updates the indexes.
func (s *State) put(id string, t *Task) {
	old := s.Tasks[id]
	if t == nil {
		delete(s.Tasks, id)
	} else {
		s.Tasks[id] = t
		s.count(t, 1)
	}
	if old != nil { // after the new one is counted, because the index of a job is deleted with its last task
		s.count(old, -1)
	}
	if s.leader != nil {
		s.leader.taskChanged(old, t)
	}
}

// count adds a task to the indexes (n = 1) or removes it (n = -1).
func (s *State) count(t *Task, n int) {
	j := s.jobs[t.Job]
	if j == nil {
		j = &jobIndex{active: map[int][]mark{}, configs: map[int]int{}, running: map[string]int{}, counts: map[Status]int{}}
		s.jobs[t.Job] = j
	}
	add(j.configs, t.Revision, n)
	if t.Agent != "" {
		add(s.agents, t.Agent, n)
	}
	if t.Status == TaskRunning {
		add(j.running, t.Agent, n)
	}
	s.countLeaving(t, n)
	if t.Status.Active() {
		if j.active[t.Instance] = order(j.active[t.Instance], mark{number: t.Number, id: t.ID}, n); len(j.active[t.Instance]) == 0 {
			delete(j.active, t.Instance)
		}
	} else {
		j.ended = order(j.ended, mark{t.Since(), t.Number, t.ID}, n)
	}
	if len(j.configs) == 0 {
		delete(s.jobs, t.Job)
	}
	if n > 0 && !t.Until.IsZero() {
		s.timers.add(timer{t.Until, t.Number, t.ID})
	}
}

func add[K comparable](counts map[K]int, key K, n int) {
	if counts[key] += n; counts[key] == 0 {
		delete(counts, key)
	}
}

// order inserts a mark into a sorted list (n = 1) or removes it (n = -1).
func order(list []mark, m mark, n int) []mark {
	at, _ := slices.BinarySearchFunc(list, m, mark.compare)
	switch {
	case n > 0:
		return slices.Insert(list, at, m)
	case at == 0: // the usual case: the oldest is removed first
		list[0] = mark{}
		return list[1:]
	}
	return slices.Delete(list, at, at+1)
}
