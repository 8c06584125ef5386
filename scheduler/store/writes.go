package store

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// writeMonitor detects a disk that hangs: writes are pending, and none has finished within the
// timeout. Time that a write spends behind others does not count, so a disk that is only slow does
// not hang.
type writeMonitor struct {
	timeout     time.Duration
	beforeWrite func()        // may be nil
	changed     chan struct{} // signaled when a hang begins or ends

	mu      sync.Mutex
	pending int
	since   time.Time // when the last write finished, or the first pending one began
	timer   *time.Timer
	hanging bool
	hung    chan struct{} // closed while hanging is set
}

func newWriteMonitor(c *Config) *writeMonitor {
	m := &writeMonitor{timeout: c.stallTimeout, beforeWrite: c.BeforeWrite, changed: make(chan struct{}, 1), hung: make(chan struct{})}
	m.timer = time.AfterFunc(m.timeout, m.expire)
	m.timer.Stop()
	return m
}

// track calls write, and returns its error.
func (m *writeMonitor) track(write func() error) error {
	m.begin()
	defer m.finish()
	if m.beforeWrite != nil {
		m.beforeWrite()
	}
	return write()
}

func (m *writeMonitor) begin() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pending++
	if m.pending == 1 {
		m.since = time.Now()
		m.timer.Reset(m.timeout)
	}
}

func (m *writeMonitor) finish() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pending--
	m.since = time.Now()
	if m.pending > 0 {
		m.timer.Reset(m.timeout)
	} else {
		m.timer.Stop()
	}
	if m.hanging {
		m.hanging = false
		m.hung = make(chan struct{})
		m.signal()
	}
}

func (m *writeMonitor) expire() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pending > 0 && !m.hanging && time.Since(m.since) >= m.timeout {
		m.hanging = true
		close(m.hung)
		m.signal()
	}
}

func (m *writeMonitor) signal() {
	select {
	case m.changed <- struct{}{}:
	default: // a signal is pending already
	}
}

// hangTime returns how long the disk has been hanging, including the timeout, or 0 if it works.
func (m *writeMonitor) hangTime() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.hanging {
		return 0
	}
	return time.Since(m.since)
}

// whenHung returns a channel that is closed when the disk hangs.
func (m *writeMonitor) whenHung() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hung
}

// monitoredDB is a database of raft whose writes are tracked.
type monitoredDB struct {
	*raftboltdb.BoltStore
	writes *writeMonitor
}

func (db monitoredDB) StoreLog(log *raft.Log) error { return db.StoreLogs([]*raft.Log{log}) }

func (db monitoredDB) StoreLogs(logs []*raft.Log) error {
	return db.writes.track(func() error { return db.BoltStore.StoreLogs(logs) })
}

func (db monitoredDB) DeleteRange(first, last uint64) error {
	return db.writes.track(func() error { return db.BoltStore.DeleteRange(first, last) })
}

func (db monitoredDB) Set(key, value []byte) error {
	return db.writes.track(func() error { return db.BoltStore.Set(key, value) })
}

func (db monitoredDB) SetUint64(key []byte, value uint64) error {
	return db.writes.track(func() error { return db.BoltStore.SetUint64(key, value) })
}
