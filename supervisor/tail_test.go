package supervisor

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/logscan"
)

// storedExcerpt returns what the journal gets of output whose first oldLines were written a minute before the rest.
func storedExcerpt(run logscan.Run, output string, oldLines int) string {
	end := time.Unix(1e9, 0)
	lines := logscan.SplitLines(output, end)
	for i := range oldLines {
		lines[i].At = end.Add(-time.Minute)
	}
	return logscan.QuoteRun(run, logscan.Log{End: lines})[0].Stored()
}

// excerptOfKilled and excerptOfExited are storedExcerpt for a run that was killed, and for one that has exited by itself.
func excerptOfKilled(output string, oldLines int) string {
	return storedExcerpt(logscan.Run{}, output, oldLines)
}

func excerptOfExited(output string, oldLines int) string {
	return storedExcerpt(logscan.Run{ExitedByItself: true}, output, oldLines)
}

// The error survives from the output to the one line of a summary, wherever a language prints it.
func TestErrorAboveStackTrace(t *testing.T) {
	frames := func(frame string) string { return strings.Repeat(frame+"\n", 100) }
	ruby := frames("/srv/app/lib/mail.rb:12:in `fetch'")
	for name, c := range map[string]struct {
		output   string
		oldLines int
		want     string
	}{
		"Sidekiq": {"booted\nno SMTP_HOST\n" + ruby, 0, "no SMTP_HOST […] /srv/app/lib/mail.rb:12:in `fetch'"},
		"Rake":    {"rake aborted!\nno SMTP_HOST\n" + ruby + "Tasks: TOP\n(See --trace)\n", 0, "no SMTP_HOST […] (See --trace)"},
		"PHP":     {"Fatal: no SMTP_HOST in /a.php:3\nStack trace:\n" + frames("#1 /b.php(7): f()"), 0, "Fatal: no SMTP_HOST in /a.php:3 […] #1 /b.php(7): f()"},
		"Elixir":  {"** (KeyError) no SMTP_HOST\n" + frames("    App.start/2"), 0, "** (KeyError) no SMTP_HOST […] App.start/2"},
		"Tomcat":  {"WARNING not loaded\n\tdemo.ParseException: line 5\n" + frames("\t\tat A.b(A.java:1)") + "SEVERE giving up\n", 0, "WARNING not loaded demo.ParseException: line 5 […] SEVERE giving up"},
		"Python":  {"Traceback:\n" + frames("  File x") + "KeyError: SMTP_HOST\n", 0, "KeyError: SMTP_HOST"},
		"Go":      {"panic: no SMTP_HOST\n\n" + frames("main.f()\n\t/src/main.go:3"), 0, "panic: no SMTP_HOST"},

		"a log with places": {"started\n" + frames("main.go:3: served") + "main.go:9: no SMTP_HOST\n", 1, "main.go:9: no SMTP_HOST"},
		"a handled error":   {"ImportError: ujson\n" + frames("loading") + "invalid settings:\n  no SMTP_HOST\n", 0, "no SMTP_HOST"},
		"a survived error":  {"timeout\n" + ruby + frames("served") + "no SMTP_HOST\n", 0, "no SMTP_HOST"},
	} {
		run := machine.Run{Tail: excerptOfKilled(c.output, c.oldLines)}
		if got := run.ErrorMessage(); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestLastLines(t *testing.T) {
	for name, c := range map[string]struct{ in, want string }{
		"nothing":          {"", ""},
		"one":              {"alas\n", "alas"},
		"no final newline": {"alas", "alas"},
		"the last five":    {"1\n2\n3\n4\n5\n6\n7\n", "3\n4\n5\n6\n7"},
		"dos":              {"a\r\nb\r\n", "a\nb"},
		"a long message":   {"DBError:\n2\n3\n4\nno server\n at f\n", "DBError:\n2\n3\n4\nno server\n\t[…]"},
		"not UTF-8":        {"a\xffb\n", "a\ufffdb"},
		"an escape":        {"\x1b[31mred\tcell\n", "red\tcell"},
		"a control":        {"a\x01b\n", "a b"},
	} {
		if got := excerptOfKilled(c.in, 0); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	const tailBytes = 2 << 10
	for name, in := range map[string]string{"long": strings.Repeat("ü", 5000), "garbage": strings.Repeat("a\xff", 5000)} {
		got := excerptOfKilled(in, 0)
		if len(got) < tailBytes-8 || len(got) > tailBytes {
			t.Errorf("%s: got %d bytes, want %d to %d", name, len(got), tailBytes-8, tailBytes)
		}
		if !utf8.ValidString(got) {
			t.Errorf("%s: got %q, want valid UTF-8", name, got)
		}
	}
}

// Lines are separated by "|" here.
func TestErrorBeforeShutdown(t *testing.T) {
	const bye = "|INFO a|INFO b|INFO c|INFO d|INFO e|INFO bye"
	const trace = "java.sql.SQLException: no db7|\tat A.b(A.java:1)|\tat A.c(A.java:2)"
	for name, c := range map[string]struct {
		output   string
		oldLines int
		want     string
	}{
		"routine lines follow":     {"INFO hello|ERROR no db7" + bye, 0, "ERROR no db7 […] INFO bye"},
		"a harmless error":         {"ERROR no huge pages|INFO hello|ERROR no db7" + bye, 0, "ERROR no db7 […] INFO bye"},
		"a later, higher level":    {"ERROR no huge pages|FATAL no db7" + bye, 0, "FATAL no db7 […] INFO bye"},
		"a later, lower level":     {"FATAL no db7|ERROR interrupted" + bye, 0, "FATAL no db7 […] INFO bye"},
		"adjacent errors":          {"ERROR no db7|ERROR b|ERROR c|ERROR d|ERROR e|ERROR aborting" + bye, 0, "ERROR no db7; ERROR aborting […] INFO bye"},
		"a repeated error":         {"ERROR no db7 (try 1)|ERROR no db7 (try 2)" + bye, 0, "ERROR no db7 (try 2) […] INFO bye"},
		"an error of two lines":    {"FATAL:  bad files|DETAIL:  version 14|LOG:  shut down", 0, "FATAL:  bad files; DETAIL:  version 14 […] LOG:  shut down"},
		"an error with a trace":    {"ERROR no start|" + trace + bye, 0, "java.sql.SQLException: no db7 […] INFO bye"},
		"a crash, then shutdown":   {"ERROR no huge pages|INFO hello|" + trace + bye, 0, "java.sql.SQLException: no db7 […] INFO bye"},
		"a last warning":           {"ERROR no huge pages|INFO hello|WARN no db7", 0, "ERROR no huge pages […] WARN no db7"},
		"a last line has no level": {"ERROR no huge pages|INFO hello|no db7", 0, "no db7"},
		"a level in its message":   {"ERROR no huge pages|cannot open LOG file", 0, "cannot open LOG file"},
		"an old error":             {"ERROR no huge pages" + bye, 1, "INFO bye"},
		"only a warning":           {"WARN no huge pages" + bye, 0, "INFO bye"},
		"a routine line quotes it": {"INFO retrying after ERROR 7" + bye, 0, "INFO bye"},
		"in brackets":              {"10:00 [core:error] no db7|10:00 [notice] bye", 0, "10:00 [core:error] no db7 […] 10:00 [notice] bye"},
		"an unknown level":         {"10:00 [ERROR] no db7|10:01 [System] bye", 0, "10:00 [ERROR] no db7 […] 10:01 [System] bye"},
		"brackets elsewhere":       {"10:00 [ERROR] no huge pages|cannot open [db]", 0, "cannot open [db]"},
		"in logfmt":                {"ts=1 level=error msg=db7|ts=1 level=info msg=bye", 0, "ts=1 level=error msg=db7 […] ts=1 level=info msg=bye"},
		"between tabs":             {"1.5\terror\tno db7|1.5\tinfo\tbye", 0, "1.5 error no db7 […] 1.5 info bye"},
		"as a number":              {`{"level":50,"msg":"no db7"}|{"level":30,"msg":"bye"}`, 0, "no db7 […] bye"},
		"routine line with error":  {`{"s":"E","msg":"no metrics"}|{"s":"I","msg":"exiting","error":"no db7"}`, 0, "no metrics […] exiting: no db7"},
		"log.Fatal with slog": {`{"level":"ERROR","msg":"no cache"}|{"level":"INFO","msg":"pq: authentication failed"}`, 0,
			"no cache […] pq: authentication failed"},
		"adjacent, then routine": {`{"s":"F","msg":"no db7"}|{"s":"F","msg":"aborting"}|{"s":"I","msg":"bye"}`, 0, "no db7; aborting […] bye"},
		"adjacent in JSON":       {`{"s":"F","msg":"no db7"}|{"s":"F","msg":"aborting"}`, 0, "no db7 […] aborting"},
	} {
		run := machine.Run{Tail: excerptOfExited(strings.ReplaceAll(c.output, "|", "\n")+"\n", c.oldLines)}
		if got := displayedCause(t, run, crashExit); got != `"`+c.want+`"` {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
	}
}
