package logs

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

func TestJSONLinesEqualPrintJSON(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"a", "é", "<", "\t", "\x7f", "\xff", "\u202e", `\`, `"`, `,"line":""`, `,"time":"1970-01-01T00:00:00Z`})
	texts := rapid.Map(rapid.SliceOfN(pieces, 0, 3), func(parts []string) string { return strings.Join(parts, "") })
	at := time.Unix(1e9, 5e6)
	times := rapid.SampledFrom([]time.Time{{}, at.UTC(), at.In(time.FixedZone("", 3600)), at.Add(time.Second)})
	rapid.Check(t, func(t *rapid.T) {
		var got, want strings.Builder
		p := NewPrinter(&cmdio.IOStreams{Out: &got})
		p.json = true
		for range 5 {
			p.task = texts.Draw(t, "task")
			l := taskdir.Line{RunID: task.RunID{Process: texts.Draw(t, "process")}, Text: texts.Draw(t, "text"), At: times.Draw(t, "time")}
			jobLine := v1.LogLine{Process: l.Process, Line: l.Text, Time: l.At, Base64: texts.Draw(t, "base64"), Ending: texts.Draw(t, "ending")}
			if p.add(l) != nil || p.printJobLines([]v1.LogLine{jobLine}) != nil {
				t.Fatal("printing has failed")
			}
			want.WriteString(encodeJSON(jsonLine{Process: l.Process, Line: l.Text, Time: l.At, Task: p.task}) + encodeJSON(jobLine))
		}
		if got.String() != want.String() {
			t.Errorf("got\n%swant\n%s", &got, &want)
		}
	})
}
