package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// indexes holds the lookup structures of a State, which are not persisted. They are updated
// incrementally with each task, and buildIndexes rebuilds them from the tasks.
type indexes struct {
	jobs          map[Key]*jobIndex
	agents        map[string]int    // number of stored tasks by agent
	drainingTasks map[Key][]taskRef // active tasks on draining hosts
	drainingCount map[string]int    // number of those tasks by host
	lostCount     map[string]int    // number of LOST and PARTITIONED tasks by host
	slotVolumes   map[Slot][]string // sorted IDs of the volumes of each instance
	timers        timing.Heap
	firing        *Task // the task whose timer Apply is handling; see FiringTimer
}

// jobIndex is the index of one job. It exists exactly while the job has a stored task. The slices
// by instance grow on demand and never shrink, so their length may differ from Job.Size.
type jobIndex struct {
	active   map[int][]taskRef   // active tasks by instance; usually one each
	ended    []taskRef           // terminated tasks, in order of exit, except those that are Retained
	retained map[string]int      // IDs of the Retained tasks, with a count like the other indexes
	configs  map[int]int         // number of stored tasks by revision
	running  map[string]int      // number of RUNNING tasks by agent
	statuses []Status            // by instance, the status of its newest task; "" if it has none
	counts   map[Status]int      // number of instances by status, from statuses
	isWanted []bool              // by instance, whether it should run
	wanted   int                 // number of true values in isWanted
	isReady  []bool              // by instance, whether its newest task is ready
	ready    int                 // number of true values in isReady
	levels   []ServiceLevel      // by instance, of its ServingTask
	atLevel  [LevelReady + 1]int // number of instances by level, from levels
	steady   []bool              // by instance; see SteadyOf
	idle     []bool              // by instance; see IdleOf
}

// taskRef identifies a task and is its sort key.
type taskRef struct {
	at     time.Time
	number uint64
	id     string
}

func (r taskRef) compare(other taskRef) int {
	return cmp.Or(r.at.Compare(other.at), cmp.Compare(r.number, other.number))
}

// buildIndexes builds all indexes from the State.
func (s *State) buildIndexes() {
	makemap.IfNil(&s.Jobs)
	makemap.IfNil(&s.Instances)
	makemap.IfNil(&s.Tasks)
	makemap.IfNil(&s.Agents)
	makemap.IfNil(&s.Requests)
	s.indexes = &indexes{
		jobs:          map[Key]*jobIndex{},
		agents:        map[string]int{},
		drainingTasks: map[Key][]taskRef{},
		drainingCount: map[string]int{},
		lostCount:     map[string]int{},
	}
	for _, t := range s.Tasks {
		s.indexTask(t, 1)
	}
	for slot := range s.Instances {
		s.indexInstance(slot)
	}
	indexVolumes(s)
	for name, at := range s.Requests {
		s.timers.Add(timing.Timer{At: at.Add(requestRetention), Name: name})
	}
}

// indexInstance updates the indexes after an instance or its newest task has changed.
func (s *State) indexInstance(slot Slot) {
	index := s.jobs[slot.Job]
	if index == nil {
		return
	}
	var status Status
	var runs, ready, steady, idle bool
	level := LevelDown
	if job, inst := s.Jobs[slot.Job], s.Instances[slot]; job != nil && inst != nil && slot.Instance < job.Size {
		runs = inst.Wanted == Runs
		if t := s.Tasks[inst.Task]; t != nil {
			status = t.Status
			ready = t.Ready()
			level = s.servingTaskOf(slot, inst, t).Level()
			if s.hasNoFailures(inst, t) {
				steady = level == LevelReady
				idle = level == LevelDown
			}
		}
	}
	for len(index.statuses) <= slot.Instance {
		index.statuses = append(index.statuses, "")
		index.isWanted = append(index.isWanted, false)
		index.isReady = append(index.isReady, false)
		index.steady = append(index.steady, false)
		index.idle = append(index.idle, false)
		index.levels = append(index.levels, LevelDown)
		index.atLevel[LevelDown]++
	}
	index.atLevel[index.levels[slot.Instance]]--
	index.atLevel[level]++
	index.levels[slot.Instance] = level
	index.steady[slot.Instance] = steady
	index.idle[slot.Instance] = idle
	index.wanted += setFlag(&index.isWanted[slot.Instance], runs)
	index.ready += setFlag(&index.isReady[slot.Instance], ready)
	previous := index.statuses[slot.Instance]
	if previous == status {
		return
	}
	index.statuses[slot.Instance] = status
	if previous != "" {
		addCount(index.counts, previous, -1)
	}
	if status != "" {
		addCount(index.counts, status, 1)
	}
}

// setFlag sets a flag and returns the change in the number of set flags: -1, 0 or 1.
func setFlag(flag *bool, to bool) int {
	previous := *flag
	*flag = to
	switch {
	case to == previous:
		return 0
	case to:
		return 1
	}
	return -1
}

// putTask is storeTask, and records the change in the Delta.
func (ap *applier) putTask(id string, t *Task) {
	ap.delta.Tasks = append(ap.delta.Tasks, TaskChange{Old: ap.Tasks[id], New: t})
	ap.storeTask(id, t)
}

// storeTask stores a task, or deletes it if t is nil, and updates the indexes.
func (s *State) storeTask(id string, t *Task) {
	old := s.Tasks[id]
	if t == nil {
		delete(s.Tasks, id)
	} else {
		s.Tasks[id] = t
		s.indexTask(t, 1)
	}
	if old != nil { // after the new one is counted, because the index of a job is deleted with its last task
		s.indexTask(old, -1)
	}
}

// indexTask adds a task to the indexes (n = 1) or removes it (n = -1).
func (s *State) indexTask(t *Task, n int) {
	j := s.jobs[t.Job]
	if j == nil {
		j = &jobIndex{active: map[int][]taskRef{}, retained: map[string]int{}, configs: map[int]int{}, running: map[string]int{}, counts: map[Status]int{}}
		s.jobs[t.Job] = j
	}
	addCount(j.configs, t.Revision, n)
	if t.Agent != "" {
		addCount(s.agents, t.Agent, n)
	}
	if t.Status == TaskRunning {
		addCount(j.running, t.Agent, n)
	}
	if t.Status == TaskLost || t.Status == TaskPartitioned {
		addCount(s.lostCount, t.Host, n)
	}
	s.indexDrainingTask(t, n)
	if t.Status.Active() {
		j.active[t.Instance] = updateSorted(j.active[t.Instance], taskRef{number: t.Number, id: t.ID}, n)
		if len(j.active[t.Instance]) == 0 {
			delete(j.active, t.Instance)
		}
	} else if t.Retained {
		addCount(j.retained, t.ID, n)
	} else {
		j.ended = updateSorted(j.ended, taskRef{t.Since(), t.Number, t.ID}, n)
	}
	if len(j.configs) == 0 {
		delete(s.jobs, t.Job)
	}
	if n > 0 && !t.Until.IsZero() {
		s.timers.Add(timing.Timer{At: t.Until, Number: t.Number, Name: t.ID})
	}
}

func addCount[K comparable](counts map[K]int, key K, n int) {
	counts[key] += n
	if counts[key] == 0 {
		delete(counts, key)
	}
}

// updateSorted inserts m into a sorted list (n = 1) or removes it (n = -1). The list may briefly
// have m twice; see putTask.
func updateSorted(list []taskRef, m taskRef, n int) []taskRef {
	i, _ := slices.BinarySearchFunc(list, m, taskRef.compare)
	switch {
	case n > 0:
		return slices.Insert(list, i, m)
	case i == 0: // the usual case: the oldest is removed first
		list[0] = taskRef{}
		return list[1:]
	}
	return slices.Delete(list, i, i+1)
}

// hasNoFailures reports whether an instance with the newest task t has had no restart and no
// failure since it was started.
func (s *State) hasNoFailures(inst *Instance, t *Task) bool {
	if ancestor := s.Tasks[t.Ancestor]; ancestor != nil && !inst.PrecedesStart(ancestor) {
		return false
	}
	if t.Health != nil && (t.Health.Restarts > 0 || t.Health.LastFailure.Value().Process != "") {
		return false
	}
	return !t.CrashLooping() && t.Events[0].Status != TaskThrottled
}
