package eventlog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The records themselves are tested in test/cluster.

// A follower that falls behind delays no event, and accounts for each one.
func TestFloodOfEventsIsCounted(t *testing.T) {
	needs.Time(t)
	st, err := store.Open(store.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	<-st.Leading()
	if err := st.UpgradeFormat(t.Context()); err != nil {
		t.Fatal(err)
	}
	var lines []string
	resume := make(chan struct{})
	stop := Start(st, logging.NewFunc(func(format string, args ...any) {
		<-resume
		lines = append(lines, fmt.Sprintf(format, args...))
	}))
	events := make([]fsm.Event, 22_000) // more than the store retains
	for i := range events {
		events[i] = fsm.Event{At: time.Now(), By: "alice", QuotaSet: &fsm.QuotaSet{Role: "www"}}
	}
	if _, err := st.Propose(t.Context(), events...); err != nil {
		t.Error(err)
	}
	close(resume)
	if err := st.Close(); err != nil {
		t.Error(err)
	}
	stop()

	logged := strings.Count(strings.Join(lines, "\n"), "request by alice for role www: set quota")
	want := fmt.Sprintf("dropped the log records of %d events: the events arrived too fast", len(events)-logged)
	if len(lines) != logged+1 || lines[logged] != want {
		t.Errorf("got %d requests and then %q, want %q", logged, lines[logged:], want)
	}
}
