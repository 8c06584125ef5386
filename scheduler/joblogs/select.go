package joblogs

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

var (
	// ErrNoTasks means that a query selects no task that has been placed on an agent.
	ErrNoTasks = errors.New("no task has logs")
	// ErrCursorAhead means that a cursor refers to tasks that this node does not know yet.
	ErrCursorAhead = errors.New("the cursor is ahead of this scheduler node")
	// ErrBusy means that the streams of the job's role already read too many tasks.
	ErrBusy = errors.New("too many clients are reading the logs of this role's jobs; select fewer instances, or try again later")
)

// Open returns the stream for a valid query. view calls its argument with the current state. An
// error other than ErrNoTasks, ErrCursorAhead and ErrBusy means that the cursor is invalid. The caller
// must run the stream.
func (r *Relay) Open(view func(func(*fsm.State)), key fsm.Key, q v1.LogQuery) (*Stream, error) {
	s := newStream(r, view, key, q)
	var err error
	view(func(state *fsm.State) {
		if len(q.Cursor) > 0 {
			err = s.resume(state)
		} else {
			err = s.selectTasks(state)
		}
	})
	if err != nil {
		return nil, err
	}
	s.admitted = int64(len(s.sources))
	if !s.relay.admit(s.admitted) {
		return nil, ErrBusy
	}
	return s, nil
}

func (s *Stream) isSelected(instance int) bool { return len(s.instances) == 0 || s.instances[instance] }

// followsNewTasks reports whether tasks that are created later are selected.
func (s *Stream) followsNewTasks() bool {
	return s.query.Follow && !s.query.Previous && s.query.Task == ""
}

// isEarlier reports whether a task has been replaced or removed, and is selected because it may have
// run in the query's period.
func (s *Stream) isEarlier(state *fsm.State, t *fsm.Task) bool {
	const clockSkew = time.Minute // lines have the agent's time
	q := &s.query
	if !q.Earlier || q.Previous || q.Task != "" || t.Status.Active() {
		return false
	}
	if inst := state.Instances[t.Slot()]; inst != nil && inst.Task == t.ID && t.Instance < state.Jobs[s.key].Size {
		return false
	}
	return t.Status == fsm.TaskLost || t.Since().Add(clockSkew).After(q.Since) // a lost task may have kept running
}

// mayHaveLogs reports whether an agent has been asked to start a task.
func mayHaveLogs(t *fsm.Task) bool { return t.Agent != "" }

// selectTasks adds the tasks that a stream starts with.
func (s *Stream) selectTasks(state *fsm.State) error {
	s.after = state.TasksCreated
	byInstance := map[int][]*fsm.Task{}
	for _, t := range state.TasksOf(s.key) {
		if s.isSelected(t.Instance) {
			byInstance[t.Instance] = append(byInstance[t.Instance], t)
		}
	}
	found := s.followsNewTasks()
	for instance, tasks := range byInstance {
		current, previous := currentAndPrevious(state, tasks)
		removed := len(s.instances) == 0 && instance >= state.Jobs[s.key].Size
		for _, t := range tasks {
			var selected bool
			switch {
			case s.query.Task != "":
				selected = t.ID == s.query.Task
			case s.query.Previous:
				selected = t == previous && !removed
			case t.Status.Active(), s.isEarlier(state, t):
				selected = true
			case !removed: // until the current task starts, the previous one explains the restart
				selected = t == current || t == previous && !mayHaveLogs(current)
			}
			if selected {
				s.addSource(t, progress{}).seek = s.query.Lines != nil && mayHaveLogs(t)
				found = found || mayHaveLogs(t)
			}
		}
	}
	if !found {
		return ErrNoTasks
	}
	return nil
}

// currentAndPrevious returns the current one among the tasks of an instance, and the last one
// before it that may have logs, if any.
func currentAndPrevious(state *fsm.State, tasks []*fsm.Task) (current, previous *fsm.Task) {
	for _, t := range tasks {
		if current == nil || t.Number > current.Number {
			current = t
		}
	}
	if inst := state.Instances[current.Slot()]; inst != nil && state.Tasks[inst.Task] != nil {
		current = state.Tasks[inst.Task] // older than the newest if that was a duplicate
	}
	for _, t := range tasks {
		if t.Number < current.Number && mayHaveLogs(t) && (previous == nil || t.Number > previous.Number) {
			previous = t
		}
	}
	return current, previous
}

// resume adds the tasks in the query's cursor.
func (s *Stream) resume(state *fsm.State) error {
	if n := len(s.query.Cursor); n > maxCursorKeys {
		return fmt.Errorf("invalid cursor: it has %d keys (limit %d)", n, maxCursorKeys)
	}
	var err error
	s.after, err = strconv.ParseUint(s.query.Cursor[afterKey], 10, 64)
	if err != nil {
		return fmt.Errorf("invalid cursor: missing or invalid key %q", afterKey)
	}
	if s.after > state.TasksCreated {
		return ErrCursorAhead
	}
	for id, value := range s.query.Cursor {
		if id == afterKey || value == "" {
			continue
		}
		p, err := parseProgress(value)
		if err != nil {
			return fmt.Errorf("invalid cursor for task %s: %w", task.Quote(id), err)
		}
		if t := state.Tasks[id]; t != nil && t.Job == s.key { // the caller is authorized only for this job
			s.addSource(t, p)
		} else {
			s.warnExpired(id)
			s.changed[id] = true
		}
	}
	s.query.Lines, s.query.Cursor = nil, nil
	return nil
}

func (s *Stream) warnExpired(id string) {
	s.warn(v1.LogWarning{Task: id, Lost: true, Message: fmt.Sprintf("task %s has expired; the end of its logs may be missing", task.Quote(id))})
}

// refreshTasks updates the sources from the state and adds new tasks.
func (s *Stream) refreshTasks(state *fsm.State) {
	s.framework = state.Framework
	if j := state.Jobs[s.key]; j != nil {
		s.isOneOff = j.IsOneOff()
	}
	for id, src := range s.sources {
		if t := state.Tasks[id]; t != nil {
			src.task = t
			src.earlier = s.isEarlier(state, t)
		} else if src.isIdle() {
			if !src.absent {
				s.warnExpired(id)
			}
			s.removeSource(src)
		}
	}
	if !s.followsNewTasks() {
		return
	}
	if state.TasksCreated > s.after {
		for _, t := range state.TasksOf(s.key) {
			if t.Number > s.after && s.isSelected(t.Instance) {
				s.addSource(t, progress{})
			}
		}
		s.after = state.TasksCreated
	}
	s.expectTasks = s.hasLiveSources() || s.mayStartTasks(state)
}

func (s *Stream) hasLiveSources() bool {
	for _, src := range s.sources {
		h := s.hosts[src.task.Host]
		isGone := src.earlier && h != nil && !h.failedAt.IsZero()
		if !src.isDormant() && !isGone {
			return true
		}
	}
	return false
}

// mayStartTasks reports whether the job may create selected tasks without a user's request. An
// active task counts even if its logs are complete, because the event that terminates it can
// create its replacement.
func (s *Stream) mayStartTasks(state *fsm.State) bool {
	if j := state.Jobs[s.key]; j != nil && (j.Cron != nil || j.Update != nil || j.Rolling != nil) {
		return true
	}
	return slices.ContainsFunc(state.TasksOf(s.key), func(t *fsm.Task) bool { return t.Status.Active() && s.isSelected(t.Instance) })
}
