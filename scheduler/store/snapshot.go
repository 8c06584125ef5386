package store

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// snapshotState is everything that results from the log up to some entry.
type snapshotState struct {
	state  *fsm.State
	index  uint64 // index of that entry
	term   uint64 // index of the entry with which the current Term began
	leader Node   // the leader of that Term
	recent eventBuffer
}

// copy returns a copy that may be read while the original changes.
func (s snapshotState) copy() snapshotState {
	s.state = s.state.Copy()
	return s
}

// Persist writes a snapshot for raft.
func (s snapshotState) Persist(sink raft.SnapshotSink) error {
	if err := s.write(&throttledWriter{out: sink, lastWrite: time.Now()}, true); err != nil {
		return errors.Join(fmt.Errorf("write snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

// Release is required by raft.FSMSnapshot.
func (s snapshotState) Release() {}

// write writes the state as lines. With full set, as for a snapshot, it includes the log
// position and the retained events.
func (s snapshotState) write(out io.Writer, full bool) error {
	w := newLineWriter(out)
	h := header{Format: snapshotFormat, At: time.Now().UTC(), Cursor: s.recent.last}
	if full {
		h.Index, h.Term, h.Leader = s.index, s.term, &s.leader
	}
	if err := w.writeLine(line{Header: &h}); err != nil {
		return err
	}
	for r := range s.state.Records() {
		if err := w.writeLine(line{Record: r}); err != nil {
			return err
		}
	}
	for i := 0; full && i < len(s.recent.events); i++ {
		if err := w.writeLine(line{Event: &s.recent.events[i]}); err != nil {
			return err
		}
	}
	return w.writeTrailer()
}

// throttledWriter pauses before each write for as long as it took to produce the data, so that
// a snapshot leaves CPU time for requests.
type throttledWriter struct {
	out       io.Writer
	lastWrite time.Time // time of the last write
}

const maxThrottleDelay = 20 * time.Millisecond

func (w *throttledWriter) Write(p []byte) (int, error) {
	time.Sleep(min(time.Since(w.lastWrite), maxThrottleDelay))
	n, err := w.out.Write(p)
	w.lastWrite = time.Now()
	return n, err
}
