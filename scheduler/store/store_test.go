package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// newEvent returns an event that is always accepted, and whose id the state remembers.
func newEvent(id string) fsm.Event {
	return fsm.Event{At: time.Unix(1, 0).UTC(), Request: id, Framework: &fsm.Framework{ID: id}}
}

func hasEvent(state *fsm.State, id string) bool {
	_, ok := state.Requests[id]
	return ok
}

func mustOpen(t testing.TB, c Config) *Store {
	t.Helper()
	if c.Log == nil {
		c.Log = logging.NewFunc(func(format string, args ...any) { t.Logf(c.Name+": "+format, args...) })
	}
	if c.Listener == nil { // in real time
		c.listenTime = time.Millisecond
	}
	s, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// waitForTerm waits until s is the leader, and returns the Term.
func waitForTerm(t testing.TB, s *Store) *Term {
	t.Helper()
	select {
	case term := <-s.Leading():
		return term
	case <-time.After(30 * time.Second):
		t.Fatal("no leader after 30s")
		return nil
	}
}

func TestSingleNode(t *testing.T) {
	dir := t.TempDir()
	for i := range 3 {
		startedAt := time.Now()
		s := mustOpen(t, Config{Dir: dir})
		opened := time.Since(startedAt)
		if s.Ready() && !hasEventCount(s, i) {
			t.Error("Ready() = true before the log was applied")
		}
		term := waitForTerm(t, s)
		t.Logf("open after %v, leads after %v", opened, time.Since(startedAt))
		out, err := term.Propose(context.Background(), newEvent(fmt.Sprint(i)))
		if err != nil || len(out) != 1 {
			t.Fatalf("got %v, %v; want one outcome", out, err)
		}
		if err := term.Confirm(context.Background()); err != nil {
			t.Error(err)
		}
		if !hasEventCount(s, i+1) || !s.Ready() {
			t.Errorf("some of the %d events are missing", i+1)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// An event that cannot be decoded again is not written to the log, because it would stop every
// node permanently.
func TestUnreadable(t *testing.T) {
	s := mustOpen(t, Config{Dir: t.TempDir()})
	waitForTerm(t, s)
	bad := fsm.Created{Job: task.Job{Task: task.Task{Processes: []task.Process{{Checks: []task.Check{{}}}}}}}
	if _, err := s.Propose(t.Context(), fsm.Event{Created: &bad}); !errors.Is(err, ErrUnreadable) {
		t.Errorf("Propose of an undecodable job = %v, want ErrUnreadable", err)
	}
	if _, err := s.Propose(t.Context(), newEvent("next")); err != nil {
		t.Error(err)
	}
}

func hasEventCount(s *Store, want int) (ok bool) {
	s.View(func(state *fsm.State) { ok = len(state.Requests) == want })
	return ok
}

func BenchmarkPropose(b *testing.B) {
	for _, n := range []int{1, 10, 100, 1000} {
		b.Run(fmt.Sprintf("proposers=%d", n), func(b *testing.B) {
			s := mustOpen(b, Config{Dir: b.TempDir()})
			waitForTerm(b, s)
			var wg sync.WaitGroup
			b.ResetTimer()
			for p := range n {
				wg.Go(func() {
					for i := p; i < b.N; i += n {
						if _, err := s.Propose(context.Background(), newEvent(fmt.Sprint(i%1000))); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			wg.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "events/s")
		})
	}
}
