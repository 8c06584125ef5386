package clusterdeploy

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/supervisor/machine"
)

func TestWithLog(t *testing.T) {
	const failed = "web failed; last output: no database (on a1)"
	for line, want := range map[string]string{
		"\x1b[31mno queue\x1b[0m":                "\n  | web: no queue",
		`{"ts":1,"msg":"open","err":"no queue"}`: "\n  | web: open: no queue",
		`{"ts":1,"msg":"no database"}`:           "",
		"no":                                     "\n  | web: no",
	} {
		if got := withLog(errors.New(failed), []v1.LogLine{{Process: "web", Line: line}}).Error(); got != failed+want {
			t.Errorf("%q: got %q, want %q", line, got, failed+want)
		}
	}
}

func TestSelectOwnLines(t *testing.T) {
	start := time.Unix(1000, 0)
	stop := start.Add(time.Minute)
	afterStop := stop.Add(time.Millisecond)
	log := func(run int, at time.Time, text string) (lines []v1.LogLine) {
		for line := range strings.SplitSeq(text, "|") {
			lines = append(lines, v1.LogLine{Process: "web", Run: run, Stream: "stderr", Time: at, Line: line})
		}
		return lines
	}
	const (
		exception = "SEVERE: listener failed|java.lang.IllegalStateException: API_KEY is not set"
		startup   = exception + "|\tat Boot.init(Boot.java:3)|a|b|c|d|e|f"
	)
	shutdown := log(0, afterStop, "g|h|i|j|k|l|m|n|o|ERROR interrupted")
	stopped := taskRuns{"web": {{Run: 0, State: machine.RunFailed, StopSignal: stop}, {Run: 1, State: machine.RunKilled}}}
	killed := taskRuns{"web": {{Run: 0, State: machine.RunKilled, StopSignal: stop}}}
	crashed := taskRuns{"web": {{Run: 0, State: machine.RunFailed}}}
	const crash = "PHP Fatal error:  Uncaught Exception: no db7"
	for name, c := range map[string]struct {
		runs  taskRuns
		lines []v1.LogLine
		want  string
	}{
		"stopped by a check":      {stopped, slices.Concat(log(0, start, startup), shutdown, log(1, afterStop, "starting")), exception + "|b|c|d|e|f"},
		"stopped by the rollback": {killed, slices.Concat(log(0, start, "waiting for db7|waiting for db7"), shutdown), "waiting for db7"},
		"flushed at the exit":     {killed, log(0, afterStop, "waiting for db7"), "waiting for db7"},
		"an older scheduler":      {nil, slices.Concat(log(0, start, startup), shutdown), exception + "|l|m|n|o|ERROR interrupted"},
		"a long trace": {
			crashed,
			log(0, start, "ERROR survived|"+crash+strings.Repeat("|#1 a.php(2): f()", 20)+"|  thrown in a.php on line 2"),
			crash + "|#1 a.php(2): f()|  thrown in a.php on line 2",
		},
	} {
		if got := strings.Join(textsOf(c.runs.selectOwnLines(c.lines)), "|"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
