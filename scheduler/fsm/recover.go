package fsm

import (
	"maps"
	"reflect"
	"time"

	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/task"
)

// JobOf returns the key of the job that an event is about, or "" if there is none. It reads
// only s.Tasks, so it may be called after Apply has panicked.
func (s *State) JobOf(e *Event) Key {
	v := reflect.ValueOf(e).Elem()
	for i := range v.NumField() {
		kind := v.Field(i)
		if kind.Kind() != reflect.Pointer || kind.IsNil() || kind.Elem().Kind() != reflect.Struct {
			continue
		}
		if field := kind.Elem().FieldByName("Job"); field.IsValid() {
			switch job := field.Addr().Interface().(type) {
			case *Key:
				return *job
			case *task.Job:
				return KeyOf(job)
			}
		}
		if id := kind.Elem().FieldByName("Task"); id.Kind() == reflect.String && s.Tasks[id.String()] != nil {
			return s.Tasks[id.String()].Job
		}
	}
	return ""
}

// FiringTimer returns the task whose timer Apply was handling when it panicked, or nil if the
// event itself panicked.
func (s *State) FiringTimer() *Task {
	if s.indexes == nil {
		return nil
	}
	return s.firing
}

// CancelTimer cancels a task's timer if it is due at the given time, and reports whether it
// was. The task then keeps its status until an event changes it. CancelTimer is for recovery:
// replicas must change a State only with Apply.
func (s *State) CancelTimer(id string, at time.Time) bool {
	old := s.Tasks[id]
	if old == nil || old.Until.IsZero() || old.Until.After(timing.Later(at, s.Now)) {
		return false
	}
	t := *old
	t.setDeadline(time.Time{})
	s.Tasks[id] = &t // nextTimer ignores the outdated timer
	return true
}

// WithoutJob returns a copy of the State without a job, its instances and its tasks.
func (s *State) WithoutJob(key Key) *State {
	c := s.Copy()
	delete(c.Jobs, key)
	maps.DeleteFunc(c.Instances, func(slot Slot, _ *Instance) bool { return slot.Job == key })
	maps.DeleteFunc(c.Tasks, func(_ string, t *Task) bool { return t.Job == key })
	used := map[string]bool{}
	for _, t := range c.Tasks {
		used[t.Agent] = true
	}
	maps.DeleteFunc(c.Agents, func(id string, _ *Agent) bool { return !used[id] })
	return c
}
