package fsm

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/transcript"
	"github.com/klauspost/compress/zstd"
)

// A leader cannot write the formats of earlier releases, so their logs are frozen as data. Each file has one
// replayLog per line, and is written once, by TestFreezeLogs in package leader, with the code of the release that
// has introduced its format.
//
// The file of format 11 also has formats 1 to 10: every transcript in every format, some that end in an
// upgrade, some simulated clusters of format 9, and a selection of 900 random histories. The selection reaches
// every outcome of a condition that the 900 reach, and detects the same changes of comparisons with State.Format.

const (
	frozenLogPattern = "testdata/logs/format-%v.jsonl.zst"

	historyPrefix = "history-"

	// shortHistoryStride makes a short run replay only every fifth random history.
	shortHistoryStride = 5
)

// readFrozenLogs returns the logs of all files. It fails the test if the newest released format has none.
func readFrozenLogs(t *testing.T, releasedFormat int) (logs []replayLog) {
	paths, err := filepath.Glob(fmt.Sprintf(frozenLogPattern, "*"))
	must(err)
	if newest := fmt.Sprintf(frozenLogPattern, releasedFormat); !slices.Contains(paths, newest) {
		t.Fatalf("%s is missing; create it with TestFreezeLogs in package leader", newest)
	}
	for _, path := range paths {
		compressed, err := os.ReadFile(path)
		must(err)
		data, err := zstd.DecodeTo(nil, compressed)
		must(err)
		for n, line := range slices.Collect(bytes.Lines(data)) {
			isHistory := bytes.HasPrefix(line, []byte(`{"Name":"`+historyPrefix))
			if isHistory && needs.Short() && !*transcript.Rewrite && n%shortHistoryStride != 0 {
				continue
			}
			var log replayLog
			must(UnmarshalStrict(line, &log))
			logs = append(logs, log)
		}
	}
	return logs
}
