package text

import (
	"encoding/json"
	"log"
	"os/exec"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func check(t *testing.T, f func(string) string, cases map[string]string) {
	t.Helper()
	for in, want := range cases {
		if got := f(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestPrintable(t *testing.T) {
	const in = "a\tb\n\x1b[2J\u009b\u202e\u2028\x7f\x9b é👩\u200d💻"
	check(t, Printable, map[string]string{in: "a b··[2J····\ufffd é👩\u200d💻"})
	check(t, PrintableLines, map[string]string{in: "a\tb\n·[2J····\ufffd é👩\u200d💻"})
}

func TestTruncate(t *testing.T) {
	check(t, func(s string) string { return Truncate(s, 4) }, map[string]string{"": "", "abcd": "abcd", "abcde": "abcd…", "abcé": "abc…"})
	check(t, func(s string) string { return TruncateMiddle(s, 4) }, map[string]string{"abcd": "abcd", "abcde": "ab…de", "aééb": "a…b"})
}

func TestCount(t *testing.T) {
	check(t, func(s string) string { return Count(1, s) }, map[string]string{"process": "1 process"})
	check(t, func(s string) string { return Count(0, s) }, map[string]string{"process": "0 processes", "task": "0 tasks", "retry": "0 retries", "key": "0 keys"})
}

func TestShellQuote(t *testing.T) {
	check(t, ShellQuote, map[string]string{"a/b-c.d": "a/b-c.d"})
	check(t, func(word string) string {
		out, err := exec.Command("sh", "-c", "printf '[%s]' "+ShellQuote(word)+" end").Output()
		if err != nil {
			t.Error(err)
		}
		return string(out)
	}, map[string]string{"": "[][end]", "a b": "[a b][end]", "it's $HOME\n*": "[it's $HOME\n*][end]", "~": "[~][end]"})
}

func TestEscapeJSON(t *testing.T) {
	const value = "é\x7f\u009b\u202e\\\u0085\n"
	encoded, _ := json.Marshal(value)
	got := EscapeJSON(string(encoded) + "\n")
	if want := `"é\u007f\u009b\u202e\\\u0085\n"` + "\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKeepColors(t *testing.T) {
	check(t, KeepColors, map[string]string{
		"\x1b[1;31mred\x1b[0m\tplain\n":             "\x1b[1;31mred\x1b[0m\tplain\n",
		"\x1b[38:5:9mopen":                          "\x1b[38:5:9mopen\x1b[0m",
		"a\x1b]0;title\ab\x1b]52;c;eA==\x1b\\c":     "abc",
		"a\x1b[2J\x1b[?1049h\x1b[>4;2m\x1bc\x1b(0b": "ab",
		"a\x1bPnever terminated\nb":                 "a\nb",
		"a\rb\bc\u009b2J\u202e\x9b":                 "a·b·c·2J·\ufffd",
		"a\x1b\x1b[K[2J\x1b[3\x1b[K1m\x1b":          "a[2J1m",
		"\x1b]" + strings.Repeat("x", maxSequence):  "xx",
	})
}

func TestColorWriterIgnoresWriteBoundaries(t *testing.T) {
	parts := []string{"\x1b", "[", "]", "31", "m", "J", "\a", "\\", "\n", "é", "\xc2", "\x9b", "\u202e", "x", " "}
	rapid.Check(t, func(t *rapid.T) {
		in := strings.Join(rapid.SliceOf(rapid.SampledFrom(parts)).Draw(t, "parts"), "")
		var got strings.Builder
		w := NewColorWriter(&got)
		for rest := in; rest != ""; {
			n := rapid.IntRange(1, len(rest)).Draw(t, "n")
			if _, err := w.Write([]byte(rest[:n])); err != nil {
				t.Fatal(err)
			}
			rest = rest[n:]
		}
		if err := w.Flush(); err != nil || got.String() != KeepColors(in) {
			t.Fatalf("got %q, %v, want %q", got.String(), err, KeepColors(in))
		}
	})
}

func TestRedactURL(t *testing.T) {
	check(t, RedactURL, map[string]string{
		"":                             "",
		"https://host:1/a/b":           "https://host:1/a/b",
		"https://user:secret@host/a":   "https://xxxxx@host/a",
		"https://secret@host":          "https://xxxxx@host",
		"https://u:se/c@ret@host/a":    "https://xxxxx@host/a",
		"https://u:se#cret@host/a":     "https://xxxxx",
		"http://host/?key=sec@ret":     "http://host/?key=xxxxx",
		"http://[::1]:80/@scope/name":  "http://[::1]:80/@scope/name",
		"zk://u:secret@a:1,b:2/mesos":  "zk://xxxxx@a:1,b:2/mesos",
		"user:secret@host:5050":        "xxxxx@host:5050",
		"http://h/?a=1&secret&cw==#x":  "http://h/?a=xxxxx&xxxxx&xxxxx#xxxxx",
		"/@me?next=http://u:secret@h/": "/@me?next=xxxxx",
	})
	check(t, RedactWebhooks, map[string]string{
		"curl 'https://u:p@h:1/T/secret?a=b' http://h/ http://h?secret": "curl 'https://xxxxx@h:1/xxxxx' http://h/ http://h/xxxxx",
	})
	check(t, RedactImage, map[string]string{
		"u:se/cret@host/web@sha256:1": "xxxxx@host/web@sha256:1", "host:1/web@sha256:1": "host:1/web@sha256:1", "/a@b/c": "/a@b/c",
	})
	check(t, RedactURLs, map[string]string{
		"no URL, me@host?":                         "no URL, me@host?",
		`Get "http://u:p@h/?k=v": see zk://u:p@z.`: `Get "http://xxxxx@h/?k=xxxxx": see zk://xxxxx@z.`,
		"start with http:// or https://":           "start with http:// or https://",
	})
}

func TestLogWriter(t *testing.T) {
	check(t, func(entry string) string {
		var b strings.Builder
		log.New(LogWriter{W: &b}, "d: ", 0).Print(entry)
		return b.String()
	}, map[string]string{"zk://u:p@h \x1b[2J\nd: forged": "d: zk://xxxxx@h ·[2J\n\td: forged\n"})
}

func TestStripEscapes(t *testing.T) {
	for in, want := range map[string]string{
		"plain\ttext\n":               "plain\ttext\n",
		"\x1b[32mINFO\x1b[0m started": "INFO started",
		"\x1b]0;title\nnext line":     "\nnext line",
		"cut off\x1b":                 "cut off",
	} {
		if got := StripEscapes(in); got != want {
			t.Errorf("StripEscapes(%q) = %q, want %q", in, got, want)
		}
	}
}
