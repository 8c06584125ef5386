package core

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

const (
	replayDigests = "testdata/replay.digests"
	replayEvents  = 300 // per generated history
)

// Logs of released formats replay to the same states as in the latest release, after every event.
// Otherwise nodes of different versions would diverge. If this fails although no transcript or
// generator has changed, a rule in Apply, or text that it stores, lacks a check of State.Format.
// -rewrite takes the digests from the release, so it cannot hide a difference.
func TestReplayMatchesRelease(t *testing.T) {
	release := programs.LastRelease()
	histories := 45 * len(logKinds)
	if needs.Short() && !*transcript.Rewrite {
		histories /= 20
	}
	var logs []replayLog
	forEachTranscript(t, release.LogFormat, func(name string, h *harness) { // they reach rules that random events rarely do
		logs = append(logs, replayLog{Name: name, Format: h.s.Format, Events: h.log})
	})
	for n := range histories {
		logs = append(logs, generatedLog(n))
	}
	if *transcript.Rewrite {
		recordReplay(t, release, logs)
	}
	data, err := os.ReadFile(replayDigests)
	must(err)
	recorded := map[string][]string{}
	for line := range strings.Lines(string(data)) {
		fields := strings.Fields(line)
		recorded[fields[0]] = fields[1:]
	}
	for _, log := range logs {
		want := recorded[log.Name]
		for i, got := range log.digests() {
			if i < len(want) && got == want[i] {
				continue
			}
			first, end := i*replayInterval, min((i+1)*replayInterval, len(log.Events))
			t.Fatalf("%s differs from the release within events %d to %d, or requires -rewrite:\n%s", log.Name, first, end, describeEvents(log.Events[first:end]))
		}
	}
}

// The store rejects a whole turn if one of its events requires a newer format.
func TestLeaderKeepsToFormat(t *testing.T) {
	forEachTranscript(t, Format-1, func(name string, h *harness) {
		for _, e := range h.decided {
			if e.Needs() > h.s.Format {
				t.Errorf("%s: the leader proposes an event of format %d:\n%s", name, e.Needs(), describeEvents([]Event{e}))
			}
		}
	})
}

// logKinds are the kinds of generated logs. A log starts in one format, and may be upgraded to another.
var logKinds = []struct {
	first, last int
	hasStorage  bool
}{
	{first: 1, last: 2},
	{first: 2, last: 3},
	{first: 3, last: 3, hasStorage: true},
	{first: 4, last: 4},
	{first: 5, last: 5},
	{first: 6, last: 6, hasStorage: true},
	{first: 7, last: 7, hasStorage: true},
	{first: 8, last: 8},
	{first: 8, last: 8, hasStorage: true},
	{first: 9, last: 9},
	{first: 9, last: 9, hasStorage: true},
	{first: 10, last: 10},
	{first: 10, last: 10, hasStorage: true},
	{first: 1, last: 10},
	{first: 4, last: 8},
	{first: 8, last: 9},
	{first: 9, last: 10},
}

// generatedLog returns random history number n.
func generatedLog(n int) replayLog {
	kind := logKinds[n%len(logKinds)]
	seed := uint64(n / len(logKinds))
	h := &history{generator: newGenerator(seed, kind.first, kind.last), hasStorage: kind.hasStorage}
	log := replayLog{Name: fmt.Sprint("history-", n), Format: kind.first}
	for i := range replayEvents {
		e := h.nextEvent(uint64(n*replayEvents + i))
		if e.Upgraded != nil || e.Needs() <= h.state.Format {
			h.state.Apply(e)
			log.Events = append(log.Events, e)
		}
	}
	return log
}

// forEachTranscript runs each transcript in each format up to maxFormat, as far as its commands make
// sense there, and calls visit with the result.
func forEachTranscript(t *testing.T, maxFormat int, visit func(name string, h *harness)) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(err)
		name := strings.TrimSuffix(filepath.Base(path), ".txt")
		for format := 1; format <= maxFormat; format++ {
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
}

func describeEvents(events []Event) string {
	var out strings.Builder
	for _, e := range events {
		data, err := json.Marshal(e)
		must(err)
		out.Write(data)
		out.WriteByte('\n')
	}
	return out.String()
}

// recorder is the test that writes the digests in the released source.
const recorder = `package core

import ("os"; "strings"; "testing")

func TestRecord(t *testing.T) {
	var logs []replayLog
	data, err := os.ReadFile("logs.json")
	must(err)
	must(UnmarshalStrict(data, &logs))
	var out strings.Builder
	for _, log := range logs {
		out.WriteString(strings.Join(append([]string{log.Name}, log.digests()...), " ") + "\n")
	}
	must(os.WriteFile(os.Getenv("DIGESTS"), []byte(out.String()), 0o644))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
`

// recordReplay applies the logs with the core of a release, and writes their digests.
func recordReplay(t *testing.T, release programs.Release, logs []replayLog) {
	digester, err := os.ReadFile("replay_digest_test.go")
	must(err)
	encoded, err := json.Marshal(logs)
	must(err)
	digests, err := filepath.Abs(replayDigests)
	must(err)
	files := map[string][]byte{"replay_digest_test.go": digester, "record_test.go": []byte(recorder), "logs.json": encoded}
	release.RunRecorder(t, "scheduler/core", files, "DIGESTS="+digests)
}
