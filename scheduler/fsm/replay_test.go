package fsm

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

const replayDigests = "testdata/replay.digests"

// The frozen logs replay to the same states as in the last release, after every event. Otherwise an
// upgrade would change what a node has stored. If this fails, a rule in Apply, or text that it stores,
// lacks a check of State.Format. -rewrite changes no frozen log, and takes the digests from the
// release, so it cannot hide a difference.
func TestReplayMatchesRelease(t *testing.T) {
	release := programs.LastRelease()
	logs := readFrozenLogs(t, release.LogFormat)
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
			for _, e := range log.Events[first:end] {
				must(json.NewEncoder(t.Output()).Encode(e))
			}
			t.Fatalf("%s differs from the release within the events above, %d to %d", log.Name, first, end)
		}
	}
}

// recorder is the test that writes the digests in the released source.
const recorder = `package fsm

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
`

// recordReplay applies the logs with the state machine of a release, and writes their digests. In 0.16, this
// package is below internal.
func recordReplay(t *testing.T, release programs.Release, logs []replayLog) {
	digester, err := os.ReadFile("replay_digest_test.go")
	must(err)
	encoded, err := json.Marshal(logs)
	must(err)
	digests, err := filepath.Abs(replayDigests)
	must(err)
	files := map[string][]byte{"replay_digest_test.go": digester, "record_test.go": []byte(recorder), "logs.json": encoded}
	release.RunRecorder(t, "internal/scheduler/fsm", files, "DIGESTS="+digests)
}
