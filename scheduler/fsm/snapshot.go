package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// Record is one line of a snapshot or backup. One of its pointers is set (Slot and
// Instance together), or Request and At are, or Role and Quota.
type Record struct {
	State    *Head     `json:"state,omitempty"` // always the first record
	Job      *Job      `json:"job,omitempty"`
	Slot     *Slot     `json:"slot,omitempty"` // the key of Instance
	Instance *Instance `json:"instance,omitempty"`
	Task     *Task     `json:"task,omitempty"`
	Agent    *Agent    `json:"agent,omitempty"`
	Drain    *Drain    `json:"drain,omitempty" since:"2"`
	Volume   *Volume   `json:"volume,omitempty" since:"3"`
	Request  string    `json:"request,omitempty"`
	At       time.Time `json:"at,omitzero"` // when Request was accepted

	Role  string `json:"role,omitempty" since:"2"` // the key of Quota
	Quota *Quota `json:"quota,omitempty" since:"2"`

	Abandoned *Volume `json:"abandoned,omitempty" since:"4"`
}

// Head holds the scalar fields of a State.
type Head struct {
	Version      int       `json:"version"` // the State's Format
	Now          time.Time `json:"now"`
	TasksCreated uint64    `json:"made"`
	Framework    string    `json:"framework,omitempty"`

	Restored *Restored `json:"restored,omitempty" since:"3"`
}

// Copy returns a State for reading that later events do not change. It copies only the
// maps.
func (s *State) Copy() *State {
	return &State{
		Format: s.Format, Now: s.Now, TasksCreated: s.TasksCreated, Framework: s.Framework, Quotas: s.Quotas,
		Jobs: maps.Clone(s.Jobs), Instances: maps.Clone(s.Instances), Tasks: maps.Clone(s.Tasks),
		Agents: maps.Clone(s.Agents), Requests: maps.Clone(s.Requests), Drains: maps.Clone(s.Drains),
		Volumes: maps.Clone(s.Volumes), Restored: s.Restored, Abandoned: maps.Clone(s.Abandoned),
	}
}

// Records returns the whole State, in an order that depends only on its content.
func (s *State) Records() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		if !yield(Record{State: &Head{max(s.Format, 1), s.Now, s.TasksCreated, s.Framework, s.Restored}}) {
			return
		}
		// Drains precede the tasks, for buildDrainIndex.
		for _, host := range slices.Sorted(maps.Keys(s.Drains)) {
			if !yield(Record{Drain: s.Drains[host]}) {
				return
			}
		}
		for _, key := range slices.Sorted(maps.Keys(s.Jobs)) {
			if !yield(Record{Job: s.Jobs[key]}) {
				return
			}
		}
		for _, slot := range slices.SortedFunc(maps.Keys(s.Instances), Slot.Compare) {
			if !yield(Record{Slot: &slot, Instance: s.Instances[slot]}) {
				return
			}
		}
		for _, t := range s.TasksByAge() {
			if !yield(Record{Task: t}) {
				return
			}
		}
		for _, id := range slices.Sorted(maps.Keys(s.Agents)) {
			if !yield(Record{Agent: s.Agents[id]}) {
				return
			}
		}
		for _, id := range slices.Sorted(maps.Keys(s.Volumes)) {
			if !yield(Record{Volume: s.Volumes[id]}) {
				return
			}
		}
		for _, id := range slices.Sorted(maps.Keys(s.Abandoned)) {
			if !yield(Record{Abandoned: s.Abandoned[id]}) {
				return
			}
		}
		for _, name := range slices.Sorted(maps.Keys(s.Requests)) {
			if !yield(Record{Request: name, At: s.Requests[name]}) {
				return
			}
		}
		for _, role := range slices.Sorted(maps.Keys(s.Quotas)) {
			if !yield(Record{Role: role, Quota: s.Quotas[role]}) {
				return
			}
		}
	}
}

func (s Slot) Compare(other Slot) int {
	return cmp.Or(cmp.Compare(s.Job, other.Job), cmp.Compare(s.Instance, other.Instance))
}

// Load builds a State from its records, and checks its references.
func Load(records iter.Seq2[Record, error]) (*State, error) {
	s := &State{}
	s.buildIndexes()
	first := true
	var slots []Slot // in the order of the records, which is also their order in memory
	for r, err := range records {
		switch {
		case err != nil:
			return nil, fmt.Errorf("load state: %w", err)
		case first != (r.State != nil):
			return nil, errors.New("load state: expected exactly one header, as the first record")
		case r.State != nil:
			if v := r.State.Version; v < 1 || v > Format {
				return nil, fmt.Errorf("load state: unsupported format %d (this version supports up to %d)", v, Format)
			}
			s.Format = r.State.Version
			s.Now = r.State.Now
			s.TasksCreated = r.State.TasksCreated
			s.Framework = r.State.Framework
			s.Restored = r.State.Restored
		case r.Volume != nil:
			s.storeVolume(r.Volume.ID, r.Volume)
		case r.Abandoned != nil:
			makemap.IfNil(&s.Abandoned)
			s.Abandoned[r.Abandoned.ID] = r.Abandoned
		case r.Drain != nil:
			makemap.IfNil(&s.Drains)
			s.Drains[r.Drain.Host] = r.Drain
		case r.Job != nil:
			s.Jobs[r.Job.Key] = r.Job
		case r.Slot != nil && r.Instance != nil:
			s.Instances[*r.Slot] = r.Instance
			slots = append(slots, *r.Slot)
		case r.Task != nil:
			if len(r.Task.Events) == 0 {
				return nil, fmt.Errorf("load state: task %s has no history", r.Task.ID)
			}
			s.storeTask(r.Task.ID, r.Task)
		case r.Agent != nil:
			s.Agents[r.Agent.ID] = r.Agent
		case r.Quota != nil:
			makemap.IfNil(&s.Quotas)
			s.Quotas[r.Role] = r.Quota
		case r.Request != "":
			s.Requests[r.Request] = r.At
			s.timers.Add(timing.Timer{At: r.At.Add(requestRetention), Name: r.Request})
		default:
			return nil, errors.New("load state: unknown record type")
		}
		first = false
	}
	if first {
		return nil, errors.New("load state: no records")
	}
	if err := s.CheckReferences(); err != nil {
		return nil, fmt.Errorf("load state: %w", err)
	}
	for _, slot := range slots {
		s.indexInstance(slot)
	}
	return s, nil
}
