package supervisor

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/dewarhq/dewar/supervisor/machine"
)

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
		run := machine.Run{Tail: lastLines(c.output, c.oldLines)}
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
		"dos":              {"a\r\nb\r\n", "a \nb"},
		"a long message":   {"DBError:\n2\n3\n4\nno server\n at f\n", "DBError:\n2\n3\n4\nno server\n\t[…]"},
		"not UTF-8":        {"a\xffb\n", "a\ufffdb"},
		"an escape":        {"\x1b[31mred\tcell\n", " [31mred\tcell"},
	} {
		if got := lastLines(c.in, 0); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	for name, in := range map[string]string{"long": strings.Repeat("ü", 5000), "garbage": strings.Repeat("a\xff", 5000)} {
		got := lastLines(in, 0)
		if len(got) < tailBytes-8 || len(got) > tailBytes {
			t.Errorf("%s: got %d bytes, want %d to %d", name, len(got), tailBytes-8, tailBytes)
		}
		if !utf8.ValidString(got) {
			t.Errorf("%s: got %q, want valid UTF-8", name, got)
		}
	}
}
