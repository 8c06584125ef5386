package leader

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/transcript"
	"github.com/klauspost/compress/zstd"
)

const (
	frozenHistories     = 60 // per new format
	frozenHistoryEvents = 300
)

// frozenLog is one line of the files that TestReplayMatchesRelease in package fsm replays.
type frozenLog struct {
	Name   string
	Format int
	Events []fsm.Event
}

// The last release's format has frozen logs. -rewrite creates them if they are missing, and never changes them.
func TestFreezeLogs(t *testing.T) {
	const format = fsm.LastReleaseFormat
	path := fmt.Sprintf("../fsm/testdata/logs/format-%d.jsonl.zst", format)
	if _, err := os.Stat(path); err == nil {
		return
	}
	if !*transcript.Rewrite {
		t.Fatalf("%s is missing; create it with -rewrite", path)
	}
	if format != fsm.Format {
		t.Fatalf("the tree has moved on to format %d; create %s in the source of the release", fsm.Format, path)
	}
	var data bytes.Buffer
	encoder := json.NewEncoder(&data)
	forEachTranscript(t, format, func(name string, h *harness) { // they reach rules that random events rarely do
		must(encoder.Encode(frozenLog{Name: name, Format: format, Events: h.log}))
	})
	for n := range frozenHistories {
		must(encoder.Encode(generatedLog(n)))
	}
	must(os.WriteFile(path, zstd.EncodeTo(nil, data.Bytes()), 0o644))
}

// generatedLog returns random history number n of the newest format. Every third one has volumes, and
// another third begins in the format before.
func generatedLog(n int) frozenLog {
	log := frozenLog{Name: fmt.Sprint("history-", fsm.Format, "-", n), Format: fsm.Format}
	if n%3 == 2 {
		log.Format--
	}
	h := &history{generator: newGenerator(uint64(n), log.Format, fsm.Format), hasStorage: n%3 == 1}
	for i := range frozenHistoryEvents {
		e := h.nextEvent(uint64(n*frozenHistoryEvents + i))
		if e.Upgraded != nil || e.Needs() <= h.state.Format {
			h.state.Apply(e)
			log.Events = append(log.Events, e)
		}
	}
	return log
}
