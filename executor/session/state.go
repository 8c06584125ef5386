package session

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// State is the result of applying all records. Boot times refer to the boot identified by
// BootID.
type State struct {
	Version   string `json:"version"` // of the executor that last took over the session
	BootID    string `json:"boot_id"`
	Agent     string `json:"agent,omitempty"`     // empty: there has never been a subscription
	Hostname  string `json:"hostname,omitempty"`  // of the agent
	Container string `json:"container,omitempty"` // the executor's container
	Killing   bool   `json:"killing,omitempty"`   // the framework supports TASK_KILLING

	Since          machine.Instant `json:"since"`         // time of the first record, or of the last subscription
	DisconnectedAt machine.Instant `json:"away,omitzero"` // when the agent was lost; zero if it is connected or never was

	Task          *Task    `json:"task,omitempty"`    // the accepted task
	Rejected      []Task   `json:"refused,omitempty"` // rejected tasks, until the agent acknowledges the rejection
	RejectedCount int      `json:"spurned,omitempty"` // total number of rejected tasks
	Updates       []Update `json:"updates,omitempty"` // unacknowledged updates, in order

	Last          []byte          `json:"last,omitempty"`    // the last status that was reported for Task, as in Reported
	LastAt        machine.Instant `json:"last_at,omitzero"`  // when Last was reported
	Reported      int             `json:"told,omitempty"`    // number of updates for Task so far
	TaskStarted   bool            `json:"begun,omitempty"`   // the supervisor has started Task
	StartAttempts int             `json:"tries,omitempty"`   // executor processes that took over Task before it started
	TerminalAt    machine.Instant `json:"over,omitzero"`     // when its terminal state was reported
	Kill          *Kill           `json:"kill,omitempty"`    // request to kill the task, or to exit if there is none
	Settled       bool            `json:"settled,omitempty"` // a Settled record was applied
}

// Task is a task that the agent launched.
type Task struct {
	ID           string          `json:"id"`
	Info         []byte          `json:"info,omitempty"` // the TaskInfo, as protobuf
	LaunchedAt   machine.Instant `json:"at"`             // when it was launched
	Acknowledged bool            `json:"known"`          // the agent has acknowledged an update for it
}

// Update is a status that has not been acknowledged.
type Update struct {
	Task   string          `json:"task"`
	UUID   []byte          `json:"uuid"`
	Status []byte          `json:"status"`
	At     machine.Instant `json:"at"`

	delivery // not persisted
}

// Kill is a request to kill the task.
type Kill struct {
	Cause    KillCause `json:"why"`               // cause of the first request
	Reason   string    `json:"reason,omitempty"`  // of that request
	Deadline int64     `json:"by"`                // boot time at which the grace period ends
	StopAt   int64     `json:"stop_at,omitempty"` // boot time at which the shutdown delay ends; 0: there is none
	ExitAt   int64     `json:"leave"`             // boot time at which the executor exits; 0: when all updates are acknowledged
}

// Apply applies a record. If the record is inconsistent with the earlier ones, Apply returns an
// error and leaves the state unchanged.
func (s *State) Apply(at machine.Instant, r Record) error {
	switch r := r.(type) {
	case Started:
		s.applyStarted(at, r)
	case Subscribed:
		s.Agent = r.Agent
		s.Hostname = r.Hostname
		s.Container = r.Container
		s.Killing = r.Killing
		s.Since, s.DisconnectedAt = at, machine.Instant{}
	case AgentLost:
		if s.DisconnectedAt == (machine.Instant{}) {
			s.DisconnectedAt = at
		}
	case Launched:
		return s.applyLaunched(at, r)
	case TaskStarted:
		s.TaskStarted = true
	case Reported:
		return s.applyReported(at, r)
	case Acknowledged:
		s.applyAcknowledged(r.UUID)
	case Dropped:
		s.applyAcknowledged(r.UUID)
	case KillRequested:
		s.applyKillRequested(at, r)
	case Settled:
		s.Settled = true
	case Snapshot:
		return s.restore(r.State)
	}
	return nil
}

func (s *State) restore(r State) error {
	for _, u := range r.Updates {
		if _, err := stateOf(u.Status); err != nil {
			return err
		}
	}
	*s = r.clone()
	return nil
}

// applyStarted records the new process. Deadlines from an earlier boot expire immediately.
func (s *State) applyStarted(at machine.Instant, r Started) {
	if s.BootID == "" {
		s.Since = at
	}
	if s.BootID != "" && s.BootID != r.BootID {
		for _, i := range []*machine.Instant{&s.Since, &s.DisconnectedAt, &s.LastAt, &s.TerminalAt} {
			if i.Boot != 0 {
				i.Boot = 1
			}
		}
		if s.Task != nil {
			s.Task.LaunchedAt.Boot = 1
		}
		if s.Kill != nil {
			s.Kill.Deadline, s.Kill.ExitAt = 1, min(s.Kill.ExitAt, 1)
			s.Kill.StopAt = 0
		}
	}
	if s.Task != nil && !s.TaskStarted {
		s.StartAttempts++
	}
	s.Version, s.BootID = r.Version, r.BootID
}

func (s *State) applyLaunched(at machine.Instant, r Launched) error {
	t := Task{ID: r.Task, Info: r.Info, LaunchedAt: at}
	switch {
	case s.findTask(r.Task) != nil:
		return fmt.Errorf("task %q was launched twice", r.Task)
	case r.Rejected:
		s.Rejected = append(s.Rejected, t)
		s.RejectedCount++
	case s.Task != nil:
		return fmt.Errorf("task %q was launched in addition to %q", r.Task, s.Task.ID)
	default:
		s.Task = &t
	}
	return nil
}

// findTask returns the task with the given ID, or nil.
func (s *State) findTask(id string) *Task {
	if s.Task != nil && s.Task.ID == id {
		return s.Task
	}
	if i := slices.IndexFunc(s.Rejected, func(t Task) bool { return t.ID == id }); i >= 0 {
		return &s.Rejected[i]
	}
	return nil
}

func (s *State) applyReported(at machine.Instant, r Reported) error {
	if s.findTask(r.Task) == nil {
		return fmt.Errorf("an update was sent for task %q, which was not launched", r.Task)
	}
	accepted := s.Task != nil && s.Task.ID == r.Task
	if accepted && s.TerminalAt.Wall != 0 {
		return errors.New("an update was sent after the task's terminal update")
	}
	state, err := stateOf(r.Status)
	if err != nil {
		return err
	}
	s.Updates = append(s.Updates, Update{Task: r.Task, UUID: r.UUID, Status: r.Status, At: at})
	if !accepted {
		return nil
	}
	s.Last, s.LastAt, s.Reported = r.Status, at, s.Reported+1
	if isTerminal(state) {
		s.TerminalAt = at
	}
	return nil
}

func (s *State) applyAcknowledged(uuid []byte) {
	i := slices.IndexFunc(s.Updates, func(u Update) bool { return bytes.Equal(u.UUID, uuid) })
	if i < 0 {
		return
	}
	id := s.Updates[i].Task
	s.Updates = slices.Delete(s.Updates, i, i+1)
	if t := s.findTask(id); t != nil {
		t.Acknowledged = true
	}
	s.Rejected = slices.DeleteFunc(s.Rejected, func(t Task) bool { return t.Acknowledged })
}

func (s *State) applyKillRequested(at machine.Instant, r KillRequested) {
	by, stopAt := at.Boot+r.Delay+r.Grace, int64(0)
	if r.Delay > 0 {
		stopAt = at.Boot + r.Delay
	}
	if s.Kill == nil {
		s.Kill = &Kill{Cause: r.Cause, Reason: r.Reason, Deadline: by, StopAt: stopAt, ExitAt: r.ExitAt}
		return
	}
	s.Kill.Deadline = min(s.Kill.Deadline, by)
	s.Kill.StopAt = min(s.Kill.StopAt, stopAt)
	if s.Kill.ExitAt == 0 || r.ExitAt != 0 && r.ExitAt < s.Kill.ExitAt {
		s.Kill.ExitAt = r.ExitAt
	}
}

func (s *State) clone() State {
	c := *s
	c.Rejected, c.Updates = slices.Clone(s.Rejected), slices.Clone(s.Updates)
	if s.Task != nil {
		t := *s.Task
		c.Task = &t
	}
	if s.Kill != nil {
		k := *s.Kill
		c.Kill = &k
	}
	return c
}
