package session

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// State is the result of all records. Boot times are those of the boot BootID.
type State struct {
	Version   string `json:"version"` // of the executor that last took over the session
	BootID    string `json:"boot_id"`
	Agent     string `json:"agent,omitempty"`     // empty: there has never been a subscription
	Hostname  string `json:"hostname,omitempty"`  // of the agent
	Container string `json:"container,omitempty"` // the container that we are in
	Killing   bool   `json:"killing,omitempty"`   // the framework supports TASK_KILLING

	Since machine.Instant `json:"since"`         // time of the first record, or of the last subscription
	Away  machine.Instant `json:"away,omitzero"` // time since which the agent is away; zero: it is connected, or never was

	Task         *Task    `json:"task,omitempty"`    // the accepted task
	Refused      []Task   `json:"refused,omitempty"` // others, until the agent knows that they are not run
	RefusedCount int      `json:"spurned,omitempty"` // how many tasks were refused so far
	Updates      []Update `json:"updates,omitempty"` // not acknowledged, in their order

	Last     []byte          `json:"last,omitempty"`    // the last status that was reported for Task, as in Reported
	LastAt   machine.Instant `json:"last_at,omitzero"`  //
	Reported int             `json:"told,omitempty"`    // number of updates for Task so far
	Begun    bool            `json:"begun,omitempty"`   // its supervisor has started to drive it
	Tries    int             `json:"tries,omitempty"`   // executor processes that have taken it over before it had begun
	Over     machine.Instant `json:"over,omitzero"`     // when its terminal state was reported
	Kill     *Kill           `json:"kill,omitempty"`    // the task is to end, or the executor if there is none
	Settled  bool            `json:"settled,omitempty"` //
}

// Task is a task that the agent wants run.
type Task struct {
	ID    string          `json:"id"`
	Info  []byte          `json:"info,omitempty"` // the TaskInfo, as protobuf
	At    machine.Instant `json:"at"`             // when it was launched
	Known bool            `json:"known"`          // the agent has acknowledged an update for it
}

// Update is a status that has not been acknowledged.
type Update struct {
	Task   string          `json:"task"`
	UUID   []byte          `json:"uuid"`
	Status []byte          `json:"status"`
	At     machine.Instant `json:"at"`

	delivery // known to this process only
}

// Kill is a request to end the task.
type Kill struct {
	Why   Why   `json:"why"`   // cause of the first request
	By    int64 `json:"by"`    // boot time at which the grace period ends
	Leave int64 `json:"leave"` // boot time at which the executor ends; 0: when all updates are acknowledged
}

// Apply applies a record. An error means that the record is impossible after the earlier ones; the
// state is then unchanged.
func (s *State) Apply(at machine.Instant, r Record) error {
	switch r := r.(type) {
	case TakenUp:
		s.takeUp(at, r)
	case Subscribed:
		s.Agent, s.Hostname, s.Container, s.Killing = r.Agent, r.Hostname, r.Container, r.Killing
		s.Since, s.Away = at, machine.Instant{}
	case Away:
		if s.Away == (machine.Instant{}) {
			s.Away = at
		}
	case Launched:
		return s.launched(at, r)
	case Begun:
		s.Begun = true
	case Reported:
		return s.foldReported(at, r)
	case Acknowledged:
		s.acknowledged(r.UUID)
	case Dropped:
		s.acknowledged(r.UUID)
	case KillHeard:
		s.killHeard(at, r)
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

// takeUp changes deadlines of an earlier boot so that they have passed.
func (s *State) takeUp(at machine.Instant, r TakenUp) {
	if s.BootID == "" {
		s.Since = at
	}
	if s.BootID != "" && s.BootID != r.BootID {
		for _, i := range []*machine.Instant{&s.Since, &s.Away, &s.LastAt, &s.Over} {
			if i.Boot != 0 {
				i.Boot = 1
			}
		}
		if s.Task != nil {
			s.Task.At.Boot = 1
		}
		if s.Kill != nil {
			s.Kill.By, s.Kill.Leave = 1, min(s.Kill.Leave, 1)
		}
	}
	if s.Task != nil && !s.Begun {
		s.Tries++
	}
	s.Version, s.BootID = r.Version, r.BootID
}

func (s *State) launched(at machine.Instant, r Launched) error {
	t := Task{ID: r.Task, Info: r.Info, At: at}
	switch {
	case s.task(r.Task) != nil:
		return fmt.Errorf("task %q is launched twice", r.Task)
	case r.Refused:
		s.Refused, s.RefusedCount = append(s.Refused, t), s.RefusedCount+1
	case s.Task != nil:
		return fmt.Errorf("task %q is launched beside %q", r.Task, s.Task.ID)
	default:
		s.Task = &t
	}
	return nil
}

// task returns a known task, or nil.
func (s *State) task(id string) *Task {
	if s.Task != nil && s.Task.ID == id {
		return s.Task
	}
	if i := slices.IndexFunc(s.Refused, func(t Task) bool { return t.ID == id }); i >= 0 {
		return &s.Refused[i]
	}
	return nil
}

func (s *State) foldReported(at machine.Instant, r Reported) error {
	if s.task(r.Task) == nil {
		return fmt.Errorf("an update was sent for task %q, which was not launched", r.Task)
	}
	ours := s.Task != nil && s.Task.ID == r.Task
	if ours && s.Over.Wall != 0 {
		return errors.New("an update was sent for a task whose end was reported")
	}
	state, err := stateOf(r.Status)
	if err != nil {
		return err
	}
	s.Updates = append(s.Updates, Update{Task: r.Task, UUID: r.UUID, Status: r.Status, At: at})
	if !ours {
		return nil
	}
	s.Last, s.LastAt, s.Reported = r.Status, at, s.Reported+1
	if terminal(state) {
		s.Over = at
	}
	return nil
}

func (s *State) acknowledged(uuid []byte) {
	i := slices.IndexFunc(s.Updates, func(u Update) bool { return bytes.Equal(u.UUID, uuid) })
	if i < 0 {
		return
	}
	id := s.Updates[i].Task
	s.Updates = slices.Delete(s.Updates, i, i+1)
	if t := s.task(id); t != nil {
		t.Known = true
	}
	s.Refused = slices.DeleteFunc(s.Refused, func(t Task) bool { return t.Known })
}

func (s *State) killHeard(at machine.Instant, r KillHeard) {
	by := at.Boot + r.Grace
	if s.Kill == nil {
		s.Kill = &Kill{Why: r.Why, By: by, Leave: r.Leave}
		return
	}
	s.Kill.By = min(s.Kill.By, by)
	if s.Kill.Leave == 0 || r.Leave != 0 && r.Leave < s.Kill.Leave {
		s.Kill.Leave = r.Leave
	}
}

func (s *State) clone() State {
	c := *s
	c.Refused, c.Updates = slices.Clone(s.Refused), slices.Clone(s.Updates)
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
