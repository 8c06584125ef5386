package logscan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

func joinLines(lines []Line) string { return strings.Join(textsOf(lines), "|") }

// Lines are separated by "|" here.
func TestQuoteRun(t *testing.T) {
	start := time.Unix(1000, 0)
	stopped := Run{StopSignal: start.Add(time.Minute)}
	exited := Run{ExitedByItself: true}
	before := func(text string) []Line { return SplitLines(strings.ReplaceAll(text, "|", "\n"), start) }
	after := func(text string) []Line { return SplitLines(strings.ReplaceAll(text, "|", "\n"), start.Add(time.Hour)) }
	const exception = "SEVERE: listener failed|java.lang.IllegalStateException: API_KEY is not set"
	const crash = "PHP Fatal error:  Uncaught Exception: no db7"
	shutdown := after("g|h|i|j|k|ERROR interrupted")
	for name, c := range map[string]struct {
		run         Run
		lines       []Line
		error, last string
	}{
		"stopped":             {stopped, slices.Concat(before(exception+"|\tat Boot.init(Boot.java:3)|a|b|c|d|e|f"), shutdown), exception, "b|c|d|e|f"},
		"stopped in a loop":   {stopped, slices.Concat(before("waiting for db7|waiting for db7"), shutdown), "", "waiting for db7"},
		"flushed at the exit": {stopped, after("waiting for db7"), "", "waiting for db7"},
		"a shutdown":          {exited, before("ERROR no db7|INFO a|INFO b|INFO c|INFO d|INFO e|INFO f"), "ERROR no db7|ERROR no db7", "INFO b|INFO c|INFO d|INFO e|INFO f"},
		"a long trace": {
			exited, before("ERROR survived|" + crash + strings.Repeat("|#1 a.php(2): f()", 20) + "|  thrown in a.php on line 2"),
			"", crash + "|[…]|#1 a.php(2): f()|  thrown in a.php on line 2",
		},
	} {
		q := QuoteRun(c.run, Log{End: c.lines})[0]
		if _, got := q.Errors(); joinLines(got) != c.error {
			t.Errorf("%s: got the error %q, want %q", name, joinLines(got), c.error)
		}
		if got := joinLines(q.Last(5)); got != c.last {
			t.Errorf("%s: got the last lines %q, want %q", name, got, c.last)
		}
	}
}

func TestPassingProbesAreNotQuoted(t *testing.T) {
	check := task.Check{HTTP: &task.HTTPCheck{Method: "GET", Endpoint: "/health?deep=1"}}
	probes := ProbesOf(&task.Task{Processes: []task.Process{{Name: "web", Checks: []task.Check{check}}}}, "web")
	for line, isOmitted := range map[string]bool{
		`127.0.0.1 - - [08/Jan/2027 10:00:00] "GET /health?deep=1 HTTP/1.1" 200 -`:    true,
		`{"level":"info","msg":"served","method":"GET","uri":"/health","status":200}`: true,
		`127.0.0.1 - - [08/Jan/2027 10:00:00] "GET /health?deep=1 HTTP/1.1" 500 -`:    false,
		`127.0.0.1 - - [08/Jan/2027 10:00:00] "GET /health/db HTTP/1.1" 200 -`:        false,
		`ERROR cannot write the response 200 to GET /health`:                          false,
	} {
		log := Log{End: SplitLines("loading plugin\n"+strings.Repeat(line+"\n", 10), time.Time{})}
		q := QuoteRun(Run{ExitedByItself: true, DiedOfSignal: true, Probes: probes}, log)[0]
		if got := joinLines(q.Last(5)); (got == "loading plugin") != isOmitted || (q.Stored() == "loading plugin") != isOmitted {
			t.Errorf("%s: got the last lines %q, and stored %q", line, got, q.Stored())
		}
		stopped := QuoteRun(Run{Probes: probes}, log)[0]
		if joinLines(q.Tail(5)) != line || joinLines(stopped.Last(5)) != line {
			t.Errorf("%s: want it in the form for scripts, and for a run that was stopped", line)
		}
	}
}
