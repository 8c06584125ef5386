package session

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// Rules holds the session settings from the agent's environment.
type Rules struct {
	Executor   string        // id
	Checkpoint bool          // the framework's tasks survive an agent restart
	Recovery   time.Duration // MESOS_RECOVERY_TIMEOUT; default 15m, as in Mesos
	Backoff    time.Duration // maximum interval between subscription attempts; default 2s, as in Mesos
	Shutdown   time.Duration // grace period of SHUTDOWN; default 5s, as in Mesos

	// Random returns a new UUID. It is also the source of all other randomness.
	Random func() [16]byte
}

// Limits that the agent does not configure.
const (
	launchTimeout        = time.Minute     // from subscription to LAUNCH; Thermos used 10s
	startTimeout         = 2 * time.Minute // for a supervisor to start the task; as in Thermos
	maxStartAttempts     = 3               // executor processes that may die before the task has started
	startAttemptsTimeout = 4 * time.Minute // minimum time for those attempts, so that a working one can report a cause
	minAgentTimeout      = time.Minute     // for an agent that never responded, and for the last acknowledgment
)

// maxDuration caps the durations that a framework or an agent sets, so that adding them to a
// boot time does not overflow.
const maxDuration = 30 * 365 * 24 * time.Hour

// Session holds the recorded state and this process's volatile state. The zero value is not
// usable; call New.
type Session struct {
	Rules
	state             State
	hasUnknownRecords bool // there are records from a newer version

	now machine.Instant // time of the current or last Step
	out Ready
	link
	volatileState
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
	r.Recovery = min(r.Recovery, maxDuration)
	r.Backoff = min(r.Backoff, maxDuration)
	r.Shutdown = min(r.Shutdown, maxDuration)
	return &Session{Rules: r}
}

// Replay applies one payload of the journal.
func (s *Session) Replay(payload []byte) error {
	at, r, err := Decode(payload)
	if err != nil {
		return err
	}
	if _, unknown := r.(Unknown); unknown {
		s.hasUnknownRecords = true
	}
	if err := s.state.Apply(at, r); err != nil {
		return fmt.Errorf("inconsistent session record: %w", err)
	}
	return nil
}

// State returns a copy of the state. It shares only byte slices with the session, which never
// change.
func (s *Session) State() State { return s.state.clone() }

// Progress returns whether the agent is connected, the number of updates created for the
// accepted task, and the number of unacknowledged updates of all tasks.
func (s *Session) Progress() (connected bool, created, unacknowledged int) {
	return s.connected, s.state.Reported, len(s.state.Updates)
}

// Disconnected reports whether the agent was connected before but is not now.
func (s *Session) Disconnected() bool { return s.state.DisconnectedAt.Wall != 0 }

// Forgotten reports whether the agent has rejected the last subscription because it does not know
// this executor.
func (s *Session) Forgotten() bool { return s.unknownToAgent }

// Snapshot returns the record that replaces all records so far; ok is false if some of them are
// unknown to this version.
func (s *Session) Snapshot() (r Record, ok bool) {
	return Snapshot{s.state.clone()}, !s.hasUnknownRecords
}

// ForgetLastStatus is called when records were lost. It clears the last reported status, so
// that the status is reported again, and assumes that a launched task has started.
func (s *Session) ForgetLastStatus() {
	s.state.Last = nil
	s.state.TerminalAt = machine.Instant{}
	s.state.Settled = false
	s.hasUnknownRecords = false
	s.state.TaskStarted = s.state.Task != nil
}

// Ready is the result of a Step. The caller must write the records in one append, then perform
// the actions in order.
type Ready struct {
	Records []Record
	Actions []Action
	Log     []string // lines to log
}

// Step processes one event and returns the resulting work. The first event of each executor
// process is Started.
func (s *Session) Step(now machine.Instant, e Event) Ready {
	s.now, s.out = now, Ready{}
	e.apply(s)
	s.enforceDeadlines()
	s.flushPendingStatus()
	s.settle()
	s.connect()
	s.sendOrResend()
	s.startTask()
	return s.out
}

// Deadline returns the boot time at which a Tick is due, or 0 if none is.
func (s *Session) Deadline() int64 {
	next := int64(0)
	if s.exiting {
		return 0
	}
	for _, at := range append(s.linkDeadlines(), s.taskDeadlines()...) {
		if at > s.now.Boot && (next == 0 || at < next) {
			next = at
		}
	}
	return next
}

// record applies a record and queues it for writing.
func (s *Session) record(r Record) {
	if err := s.state.Apply(s.now, r); err != nil {
		panic(fmt.Sprintf("inconsistent session state: %v", err)) // a bug in this package
	}
	s.out.Records = append(s.out.Records, r)
}

func (s *Session) act(a Action) { s.out.Actions = append(s.out.Actions, a) }

func (s *Session) logf(format string, args ...any) {
	s.out.Log = append(s.out.Log, fmt.Sprintf(format, args...))
}

func (s *Session) after(d time.Duration) int64 { return s.now.Boot + int64(d) }
