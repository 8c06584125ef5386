package session

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// Rules are the settings for a session in the agent's environment.
type Rules struct {
	Executor   string        // id
	Checkpoint bool          // the framework's tasks survive an absence of the agent
	Recovery   time.Duration // for how long: MESOS_RECOVERY_TIMEOUT; 0: 15 min, as in Mesos
	Backoff    time.Duration // the longest time between two attempts to subscribe; 0: 2 s, as in Mesos
	Shutdown   time.Duration // time within which SHUTDOWN ends everything; 0: 5 s, as in Mesos

	// Random returns a new uuid. It is also the source of all other random values.
	Random func() [16]byte
}

// Time limits that the agent does not set.
const (
	launchTimeout   = time.Minute     // for a task, after a subscription; Thermos had 10 s
	beginTimeout    = 2 * time.Minute // for a supervisor that can drive the task; as in Thermos
	mostTries       = 3               // executor processes that may die before the task has begun, and …
	triesTimeout    = 4 * time.Minute // … the least time that they have, within which one that works could report a cause
	minAgentTimeout = time.Minute     // for an agent that never answered, and for the last acknowledgement
)

// longest limits the durations that a framework or an agent sets, so that adding them to a boot
// time does not overflow.
const longest = 30 * 365 * 24 * time.Hour

// Session is the recorded state, and what this process knows in addition. The zero value is not
// usable; see New.
type Session struct {
	Rules
	state   State
	foreign bool // there are records from a newer version

	now machine.Instant // time of the current or last Step
	out Ready
	link
	unrecorded
}

// New returns a session without records.
func New(r Rules) *Session {
	if r.Backoff <= 0 {
		r.Backoff = 2 * time.Second
	}
	if r.Checkpoint && r.Recovery <= 0 {
		r.Recovery = 15 * time.Minute
	}
	if r.Shutdown <= 0 {
		r.Shutdown = 5 * time.Second
	}
	r.Recovery, r.Backoff, r.Shutdown = min(r.Recovery, longest), min(r.Backoff, longest), min(r.Shutdown, longest)
	return &Session{Rules: r}
}

// Replay applies one payload of the journal.
func (s *Session) Replay(payload []byte) error {
	at, r, err := Decode(payload)
	if err != nil {
		return err
	}
	if _, unknown := r.(Unknown); unknown {
		s.foreign = true
	}
	if err := s.state.Apply(at, r); err != nil {
		return fmt.Errorf("the session cannot be: %w", err)
	}
	return nil
}

// State returns a copy of the state. It shares only byte slices with the session, which never
// change.
func (s *Session) State() State { return s.state.clone() }

// Progress returns whether the agent is connected, how many updates of our task were made so far,
// and how many updates of all tasks are not acknowledged.
func (s *Session) Progress() (connected bool, made, unacknowledged int) {
	return s.on, s.state.Reported, len(s.state.Updates)
}

// Away says that the agent was connected once, and is not now.
func (s *Session) Away() bool { return s.state.Away.Wall != 0 }

// Snapshot returns the record that replaces all records so far; ok is false if some of them are
// unknown to this version.
func (s *Session) Snapshot() (r Record, ok bool) { return Snapshot{s.state.clone()}, !s.foreign }

// ForgetLastStatus is called when some records are lost. It forgets the last reported status, so that the
// status is reported again, and assumes that a launched task has begun.
func (s *Session) ForgetLastStatus() {
	s.state.Last, s.state.Over, s.state.Settled, s.foreign = nil, machine.Instant{}, false, false
	s.state.Begun = s.state.Task != nil
}

// Ready is the result of a Step. First the records must be written, in one append, then the acts
// performed, in their order.
type Ready struct {
	Records []Record
	Acts    []Act
	Log     []string // sentences for the log
}

// Step processes one event, and returns what is to be done. The first event of each executor
// process is TakenUp.
func (s *Session) Step(now machine.Instant, e Event) Ready {
	s.now, s.out = now, Ready{}
	e.apply(s)
	s.end()
	s.tellWanted()
	s.settle()
	s.connect()
	s.sendOrResend()
	s.begin()
	return s.out
}

// Deadline returns the boot time at which a Tick is due; 0: none.
func (s *Session) Deadline() int64 {
	next := int64(0)
	if s.leaving {
		return 0
	}
	for _, at := range append(s.linkTimes(), s.taskTimes()...) {
		if at > s.now.Boot && (next == 0 || at < next) {
			next = at
		}
	}
	return next
}

// record applies a record, and adds it to those to be written.
func (s *Session) record(r Record) {
	if err := s.state.Apply(s.now, r); err != nil {
		panic(fmt.Sprintf("the session contradicts itself: %v", err)) // a bug in this package
	}
	s.out.Records = append(s.out.Records, r)
}

func (s *Session) act(a Act) { s.out.Acts = append(s.out.Acts, a) }

func (s *Session) say(format string, args ...any) {
	s.out.Log = append(s.out.Log, fmt.Sprintf(format, args...))
}

func (s *Session) after(d time.Duration) int64 { return s.now.Boot + int64(d) }
