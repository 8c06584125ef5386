package leader

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// The store rejects a whole turn if one of its events requires a newer format.
func TestLeaderKeepsToFormat(t *testing.T) {
	forEachTranscript(t, fsm.LastReleaseFormat, func(name string, h *harness) {
		for _, e := range h.decided {
			if e.Needs() > h.s.Format {
				t.Errorf("%s: the leader proposes an event of format %d:\n%s", name, e.Needs(), describeEvents([]fsm.Event{e}))
			}
		}
	})
}

// forEachTranscript runs each transcript in a format, as far as its commands make sense there, and
// calls visit with the result.
func forEachTranscript(t *testing.T, format int, visit func(name string, h *harness)) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(err)
		name := strings.TrimSuffix(filepath.Base(path), ".txt")
		h := newHarness()
		h.s.Format = format
		h.fixedFormat = true
		func() {
			defer func() { _ = recover() }() // a command may refer to a job that the format has rejected
			h.transcribe(string(text))
		}()
		visit(fmt.Sprintf("%s-%d", name, format), h)
	}
}

func describeEvents(events []fsm.Event) string {
	var out strings.Builder
	for _, e := range events {
		data, err := json.Marshal(e)
		must(err)
		out.Write(data)
		out.WriteByte('\n')
	}
	return out.String()
}
