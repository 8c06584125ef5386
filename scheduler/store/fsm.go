package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// stateMachine implements raft.FSM: it applies the log to the state. Raft calls its methods
// from one goroutine. Other goroutines only read, while they hold mu.
type stateMachine struct {
	config    *Config
	onFailure func(error) // called once, with mu locked, when the log can no longer be applied

	mu        sync.RWMutex
	current   snapshotState
	err       error  // the error that stop was called with
	grown     growth // growth of the log since the last snapshot
	threshold int64  // size of grown, in bytes, above which snapshotDue is signaled

	observer atomic.Pointer[observer] // see Store.Observe

	wakeMu sync.Mutex    // guards wake; lock it before mu, never after
	wake   chan struct{} // closed at the next event; nil if no goroutine waits

	// used is set by a user's first change or restore. A snapshot sets it too, because it may contain one.
	used atomic.Bool

	ownTerms sync.Map // the set of raft's terms in which this Store has written; see AppliedEvent.Own

	snapshotDue chan struct{}
	restoring   *snapshotReader // the backup that is being restored; nil if there is none
}

// growth is the size of a part of the log.
type growth struct {
	entries uint64
	bytes   int64
}

func newStateMachine(config *Config, onFailure func(error)) *stateMachine {
	return &stateMachine{config: config, onFailure: onFailure, current: snapshotState{state: new(fsm.State)}, threshold: snapshotBytes, snapshotDue: make(chan struct{}, 1)}
}

// errStaleTerm is the result of events that were proposed in an earlier Term.
var errStaleTerm = errors.New("a newer term has started")

// ApplyBatch returns the result of each entry: []fsm.Outcome, the number of a term, nil,
// or an error.
func (m *stateMachine) ApplyBatch(logs []*raft.Log) []any {
	entries := make([]entry, len(logs))
	decodeErrs := make([]error, len(logs))
	for i, log := range logs {
		if log.Type == raft.LogCommand {
			entries[i], decodeErrs[i] = decodeEntry(log.Data)
		}
	}
	results := make([]any, len(logs))
	m.mu.Lock()
	last := m.current.recent.last
	for i, log := range logs {
		if log.Type == raft.LogCommand {
			results[i] = m.apply(log, entries[i], decodeErrs[i])
		}
		m.current.index = log.Index
		m.grown.entries++
		m.grown.bytes += int64(len(log.Data))
	}
	hasNewEvents := m.current.recent.last != last
	maxEntries := cmp.Or(m.config.SnapshotEntries, snapshotEntries)
	snapshotDue := m.restoring == nil && (m.grown.bytes > m.threshold || m.grown.entries > maxEntries) // no snapshot during a restore
	m.mu.Unlock()
	if hasNewEvents {
		m.wakeFollowers()
	}
	if snapshotDue {
		select {
		case m.snapshotDue <- struct{}{}:
		default: // a signal is pending already
		}
	}
	return results
}

// Apply is required by raft.FSM.
func (m *stateMachine) Apply(log *raft.Log) any { return m.ApplyBatch([]*raft.Log{log})[0] }

// eventsPerLock is how many events are applied before waiting readers get the lock. That takes a
// millisecond or two.
const eventsPerLock = 50

// apply applies one entry. It is called with mu locked, and releases it briefly after
// every eventsPerLock events.
func (m *stateMachine) apply(log *raft.Log, e entry, decodeErr error) any {
	if m.err != nil {
		return m.err
	}
	if isNewerFormat(decodeErr) {
		return m.fail(newerLogError(m.config.Dir, decodeErr))
	}
	if decodeErr != nil {
		return m.fail(fmt.Errorf("cannot decode log entry %d: %w", log.Index, decodeErr))
	}
	if e.Part == nil {
		m.restoring = nil // the leader that was restoring a backup has failed
	}
	switch {
	case e.Part != nil:
		return m.restore(log.Index, e.Part)
	case e.Leads != nil:
		m.current.term, m.current.leader = log.Index, *e.Leads
		return log.Index
	case e.Term != 0 && e.Term != m.current.term:
		return errStaleTerm
	}
	_, own := m.ownTerms.Load(log.Term)
	outcomes := make([]fsm.Outcome, len(e.Events))
	for i, event := range e.Events {
		if i > 0 && i%eventsPerLock == 0 { // the state is consistent after each event, so let waiting readers in
			m.mu.Unlock()
			m.mu.Lock()
		}
		var panicked *PanicError
		outcomes[i], panicked = tryApply(m.config.apply, m.current.state, event)
		if panicked != nil {
			panicked.Index = log.Index
			panicked.Position = i + 1
			panicked.Events = len(e.Events)
			m.config.Log.Error(panicked.Error(), logging.Stack, string(panicked.Stack))
			return m.fail(panicked)
		}
		m.observer.Load().notify(m.current.state, &outcomes[i].Delta)
		if e.Term == 0 && outcomes[i].Rejection == nil && isUserChange(&event) {
			m.used.Store(true)
		}
		if o := outcomes[i]; o.Rejection == nil && !o.Duplicate && (event.Woken == nil || len(o.Tasks)+len(o.Changes) > 0) {
			m.current.recent.add(event, &o, own)
		}
	}
	return outcomes
}

// isUserChange reports whether an event that was proposed outside a Term comes from a user. The
// scheduler itself proposes upgrades, and the maintenance that the Mesos master announces. An
// activation only undoes a drain.
func isUserChange(e *fsm.Event) bool {
	announced := e.Drained != nil && e.Drained.Announced
	return e.Upgraded == nil && e.Activated == nil && !announced
}

// fail stops the node, and returns err. The Term ends while mu is still locked, so the leader
// cannot act on a state that contains a partially applied event.
func (m *stateMachine) fail(err error) error {
	m.err = err
	m.onFailure(err)
	return err
}

// restore adds a part of a backup. The last part replaces the state, if the whole backup
// is valid. This ends the current Term. It is called with mu locked.
func (m *stateMachine) restore(index uint64, p *backupPart) any {
	if p.First {
		m.restoring = new(snapshotReader)
	}
	reader := m.restoring
	if reader == nil {
		return errors.New("the first chunk of the backup is missing")
	}
	m.mu.Unlock() // decoding a large job takes seconds
	var restored snapshotState
	err := reader.add(p.data())
	if err == nil && p.Last {
		restored, err = reader.finish()
	}
	m.mu.Lock()
	if err == nil && !p.Last {
		return nil
	}
	m.restoring = nil
	if err != nil {
		return err
	}
	if format := m.current.state.Format; format >= 3 && restored.state.Format < format {
		restored.state.Apply(fsm.Event{Upgraded: &fsm.Upgraded{Format: format}}) // repairs state produced under older rules
	}
	restored.state.Format = max(restored.state.Format, m.current.state.Format) // the log has entries that need it
	fsm.MarkRestored(restored.state, p.At)
	m.used.Store(true)
	m.current.state, m.current.term = restored.state, index
	m.current.recent.reset(restored.recent.last)
	return nil
}

// Snapshot copies only the maps, because their values are never changed.
func (m *stateMachine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err != nil {
		return nil, m.err
	}
	if m.restoring != nil {
		return nil, errors.New("a backup is being restored")
	}
	m.grown = growth{}
	return m.current.copy(), nil
}

// Restore replaces the state by a snapshot.
func (m *stateMachine) Restore(snapshot io.ReadCloser) error {
	restored, err := readSnapshot(snapshot)
	if isNewerFormat(err) { // raft would only log the error, and try another snapshot
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.fail(newerLogError(m.config.Dir, err))
	}
	if err != nil {
		return err
	}
	m.used.Store(true)
	m.mu.Lock()
	m.current, m.restoring, m.grown = restored, nil, growth{}
	m.mu.Unlock()
	m.wakeFollowers()
	return nil
}

// wakeFollowers wakes the goroutines that are blocked in Follow.
func (m *stateMachine) wakeFollowers() {
	m.wakeMu.Lock()
	defer m.wakeMu.Unlock()
	if m.wake != nil {
		close(m.wake)
		m.wake = nil
	}
}
