package schedutil

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/view/jobs"
)

func TestFormatLog(t *testing.T) {
	const failed = "web failed; last output: no database (on a1)"
	for line, want := range map[string]string{
		"\x1b[31mno queue\x1b[0m":                "log:\n  | web: no queue\n",
		`{"ts":1,"msg":"open","err":"no queue"}`: "log:\n  | web: open: no queue\n",
		`{"ts":1,"msg":"no database"}`:           "",
		"no":                                     "log:\n  | web: no\n",
		"dial postgres://shop:secret@db7 failed": "log:\n  | web: dial postgres://xxxxx@db7 failed\n",
	} {
		lines := []v1.LogLine{{Process: "web", Line: line}, {Process: "web", Line: "no database"}}
		if got := formatLog("log:", lines, failed); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
	long := []v1.LogLine{{Line: strings.Repeat("x", 64<<10) + " no queue"}}
	if got := formatLog("log:", long, failed); len(got) > 3<<10 || !strings.HasSuffix(got, " no queue\n") {
		t.Errorf("got %d bytes of a long line, want about 2 KB with its end", len(got))
	}
}

// The host has masked the secret in the cause. The line must not reveal it by no longer being a repetition.
func TestFormatLogOmitsLineWithMaskedSecret(t *testing.T) {
	lines := []v1.LogLine{{Line: `login as "shop" with Zq7hunter2 failed`}, {Line: `login as "shop" with an empty password failed`}}
	for _, cause := range []string{
		`web failed; last output: login as "shop" with xxxxx failed (on a1)`,
		`instance 0: "web" failed; last line of stderr: "login as "shop" with xxxxx failed"; see "dewar job why"`,
	} {
		if got, want := formatLog("log:", lines, cause), "log:\n  | "+lines[1].Line+"\n"; got != want {
			t.Errorf("%s: got %q, want %q", cause, got, want)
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
	stopped := TaskRuns{"web": {{Run: 0, State: machine.RunFailed, StopSignal: stop}, {Run: 1, State: machine.RunKilled}}}
	killed := TaskRuns{"web": {{Run: 0, State: machine.RunKilled, StopSignal: stop}}}
	crashed := TaskRuns{"web": {{Run: 0, State: machine.RunFailed}}}
	const crash = "PHP Fatal error:  Uncaught Exception: no db7"
	for name, c := range map[string]struct {
		runs  TaskRuns
		lines []v1.LogLine
		want  string
	}{
		"stopped by a check":           {stopped, slices.Concat(log(0, start, startup), shutdown, log(1, afterStop, "starting")), exception + "|b|c|d|e|f"},
		"stopped by the rollback":      {killed, slices.Concat(log(0, start, "waiting for db7|waiting for db7"), shutdown), "waiting for db7"},
		"flushed at the exit":          {killed, log(0, afterStop, "waiting for db7"), "waiting for db7"},
		"an older scheduler":           {nil, slices.Concat(log(0, start, startup), shutdown), exception + "|l|m|n|o|ERROR interrupted"},
		"an error before the shutdown": {crashed, log(0, start, "ERROR no db7|INFO a|INFO b|INFO c|INFO d|INFO e|INFO f|INFO g|INFO h|INFO i|INFO j"), "ERROR no db7|INFO f|INFO g|INFO h|INFO i|INFO j"},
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

// A client has no secrets, so it can only redact URLs.
func TestQuotedLogIsRedacted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := leaky.Draw(t)
		var lines []v1.LogLine
		for line := range strings.Lines(log.Text) {
			lines = append(lines, v1.LogLine{Process: "web", Line: strings.TrimSuffix(line, "\n")})
		}
		leaky.CheckURLs(t, "the log", formatLog("log:", lines, ""))
		leaky.CheckURLs(t, "the status of an update", jobs.Update(&v1.Update{Failures: []v1.UpdateFailure{{Stderr: log.Text}}}, ""))
	})
}
