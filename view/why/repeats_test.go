package why

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestRepeatedLinesAreQuotedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		format string // of each line, with a number that changes
		want   int
	}{
		"error with a time":    {"[02-Jan-2027 01:28:%d UTC] PHP Parse error: pool", 1},
		"error with a counter": {"[error] 7#7: *%d PHP message: pool", 1},
		"message with a time":  {"01:28:%d waiting for pool", 1},
		"different statuses":   {"GET /pool 2%d", maxShownLines},
		"frames":               {"  at pool 01:28:%d", maxShownLines},
	} {
		var log strings.Builder
		for n := 10; n < 20; n++ {
			fmt.Fprintf(&log, c.format+"\n", n)
		}
		v := unhealthyTask(t)
		must(t, os.WriteFile(v.Dir.Logs(task.RunID{Process: "web"})+"/stderr", []byte(log.String()), 0o600))
		var quoted string
		for _, d := range Explain(v, "web", TaskOnly).Report().Details {
			quoted += d.Text + "\n"
		}
		if got := strings.Count(quoted, "pool"); got != c.want || strings.Contains(quoted, "[repeated]") != (c.want == 1) {
			t.Errorf("%s: got %d lines, want %d:\n%s", name, got, c.want, quoted)
		}
	}
}
