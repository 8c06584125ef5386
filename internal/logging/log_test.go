package logging

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

// logged returns what a log with the given flags writes for the calls of use.
func logged(t *testing.T, flags string, use func(*Log, *slog.Logger)) string {
	t.Helper()
	l := &Log{Program: "d"}
	flagSet := pflag.NewFlagSet("", pflag.ContinueOnError)
	l.AddFlags(flagSet)
	if err := flagSet.Parse(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	use(l, l.Open(&out, slog.String("node", "n1")))
	l.Close()
	return out.String()
}

// decode returns the records of a JSON log, without their times.
func decode(t *testing.T, log string) (records []map[string]any) {
	t.Helper()
	for line := range strings.Lines(log) {
		var record map[string]any
		if err := json.Unmarshal([]byte(line), &record); err != nil || record["time"] == nil {
			t.Fatalf("invalid line %q: %v", line, err)
		}
		delete(record, "time")
		records = append(records, record)
	}
	return records
}

func TestLevels(t *testing.T) {
	for flags, want := range map[string]string{
		"--log-level debug": "d: a\nd: b\nd: c\nd: e\n",
		"":                  "d: b\nd: c\nd: e\n",
		"--log-level WARN":  "d: c\nd: e\n",
		"--log-level error": "d: e\n",
	} {
		use := func(_ *Log, logger *slog.Logger) {
			logger.Debug("a")
			logger.Info("b", "job", "only in JSON")
			logger.Warn("c")
			logger.Error("e")
		}
		if got := logged(t, flags, use); got != want {
			t.Errorf("with %q: got %q, want %q", flags, got, want)
		}
		if got := decode(t, logged(t, flags+" --log-json", use)); len(got) != strings.Count(want, "\n") {
			t.Errorf("with %q: got the JSON records %v, want those of %q", flags, got, want)
		}
	}
	if err := new(levelFlag).Set("info+2"); err == nil {
		t.Error("a level without a name was accepted")
	}
}

func TestTimestamps(t *testing.T) {
	var out bytes.Buffer
	l := &Log{Program: "d", Timestamps: true}
	l.Open(&out).Info("up")
	l.Close()
	if !regexp.MustCompile(`^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d d: up\n$`).Match(out.Bytes()) {
		t.Errorf("got %q, want the format of package log", out.Bytes())
	}
}

func TestUntrustedTextIsOneLineWithoutCredentials(t *testing.T) {
	const (
		hostile = "see https://bob:hunter2@db/x?key=hunter2\nd: forged\r\x1b[2J\u0085\u2028\u202e\xff"
		want    = "see https://xxxxx@db/x?key=xxxxx; d: forged··[2J···\ufffd"
	)
	use := func(_ *Log, logger *slog.Logger) {
		logger.With("by", hostile).Warn(hostile, "reason", hostile, "error", errors.New(hostile), "instance", 3)
	}
	if got := logged(t, "", use); got != "d: "+want+"\n" {
		t.Errorf("got %q, want %q", got, want)
	}
	wantJSON := []map[string]any{{"level": "WARN", "node": "n1", "msg": want, "by": want, "reason": want, "error": want, "instance": 3.0}}
	if diff := cmp.Diff(wantJSON, decode(t, logged(t, "--log-json", use))); diff != "" {
		t.Errorf("JSON (-want +got):\n%s", diff)
	}
}

func TestJSONTypes(t *testing.T) {
	use := func(_ *Log, logger *slog.Logger) {
		logger.Info("m", "int", -1, "uint", uint(2), "bool", true, "float", 0.5, "duration", time.Second, "list", []int{1}, "a\nb", "")
	}
	_, got, _ := strings.Cut(logged(t, "--log-json", use), ",") // after the time
	want := `"level":"INFO","msg":"m","node":"n1","int":-1,"uint":2,"bool":true,"float":"0.5","duration":"1s","list":"[1]","a; b":""}` + "\n"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// FuzzJSON checks that any text yields one valid line, with the same message as in text.
func FuzzJSON(f *testing.F) {
	for _, s := range []string{"", "plain", `a "quote"`, `back\slash`, "<tab>\t", "über", "\x7f", "x://u:p@h"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		use := func(_ *Log, logger *slog.Logger) { logger.WithGroup("g").Info(s, "key", s, "ok", true) }
		message := strings.TrimSuffix(strings.TrimPrefix(logged(t, "", use), "d: "), "\n")
		want := []map[string]any{{"level": "INFO", "node": "n1", "msg": message, "g.key": message, "g.ok": true}}
		if diff := cmp.Diff(want, decode(t, logged(t, "--log-json", use))); diff != "" {
			t.Errorf("JSON (-want +got):\n%s", diff)
		}
	})
}

func TestErrorLog(t *testing.T) {
	use := func(_ *Log, logger *slog.Logger) {
		errorLog := NewErrorLog(logger)
		errorLog.Print("http: TLS handshake error")
		errorLog.Print("http: panic serving: a\nb\ngoroutine 1 [running]:\nmain.f(http://u:p@h )\n\tf.go:1\n")
	}
	want := "d: http: TLS handshake error\nd: http: panic serving: a; b\n\tgoroutine 1 [running]:\n\tmain.f(http://xxxxx@h )\n\t\tf.go:1\n"
	if got := logged(t, "", use); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	wantJSON := []map[string]any{
		{"level": "WARN", "node": "n1", "msg": "http: TLS handshake error"},
		{"level": "ERROR", "node": "n1", "msg": "http: panic serving: a; b", "stack": "goroutine 1 [running]:\nmain.f(http://xxxxx@h )\n\tf.go:1"},
	}
	if diff := cmp.Diff(wantJSON, decode(t, logged(t, "--log-json", use))); diff != "" {
		t.Errorf("JSON (-want +got):\n%s", diff)
	}
}

func TestExitWriter(t *testing.T) {
	const message = "d: it broke\nrun:\n    d recover\n"
	use := func(l *Log, logger *slog.Logger) {
		logger.Error("first")
		if _, err := l.ExitWriter().Write([]byte(message)); err != nil {
			t.Error(err)
		}
	}
	if got := logged(t, "", use); got != "d: first\n"+message {
		t.Errorf("got %q, want the message unchanged after the queued record", got)
	}
	last := decode(t, logged(t, "--log-json", use))[1]
	if last["level"] != "ERROR" || last["msg"] != "it broke; run:;     d recover" {
		t.Errorf("got the JSON record %v", last)
	}
}
