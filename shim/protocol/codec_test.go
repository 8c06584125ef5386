package protocol

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// anyText draws any text that a field can hold.
var anyText = rapid.Custom(func(t *rapid.T) string {
	return strings.ReplaceAll(string(rapid.SliceOf(rapid.Byte()).Draw(t, "text")), "\x00", " ")
})

func anySpec(t *rapid.T) Spec {
	s := Spec{
		Args: rapid.SliceOfN(anyText, 1, 5).Draw(t, "args"), Env: rapid.SliceOfN(anyText, 1, 5).Draw(t, "env"),
		Cwd: "/" + anyText.Draw(t, "cwd"), UID: rapid.IntRange(0, 1<<32-2).Draw(t, "uid"), GID: rapid.IntRange(0, 1<<32-2).Draw(t, "gid"),
		Secrets: rapid.SliceOfN(anyText, 1, 3).Draw(t, "secrets"), SecretFiles: rapid.SliceOfN(anyText, 1, 3).Draw(t, "secret files"),
		Groups: rapid.SliceOfN(rapid.IntRange(0, 1<<32-2), 1, 5).Draw(t, "groups"), User: anyText.Draw(t, "user"),
		Umask: rapid.IntRange(0, 0o777).Draw(t, "umask"), NoNewPrivs: rapid.Bool().Draw(t, "nnp"),
		LogDir: "a/b", LogUID: rapid.IntRange(0, 1<<32-2).Draw(t, "loguid"), LogGID: rapid.IntRange(0, 1<<32-2).Draw(t, "loggid"),
		Dest:    rapid.SampledFrom([]LogDest{ToFile, ToConsole, ToBoth, ToNone}).Draw(t, "dest"),
		Mode:    rapid.SampledFrom([]LogMode{LogStandard, LogRotate}).Draw(t, "mode"),
		LogSize: rapid.Int64Range(1, 1<<62).Draw(t, "size"), Backups: rapid.IntRange(0, 1000).Draw(t, "backups"),
		Notify: rapid.Bool().Draw(t, "notify"), AllCPUs: rapid.Bool().Draw(t, "all CPUs"), Trimmed: rapid.Bool().Draw(t, "trimmed"), Merged: rapid.Bool().Draw(t, "merged"), CwdExplicit: rapid.Bool().Draw(t, "cwd explicit"),
	}
	s.Args[0] += "x"
	return s
}

func TestSpecRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := anySpec(t)
		b := want.Append(nil)
		got, err := DecodeSpec(append(b, make([]byte, rapid.IntRange(0, 9).Draw(t, "padding"))...))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v\n%s", err, cmp.Diff(want, got))
		}
		cut := rapid.IntRange(0, len(b)-1).Draw(t, "cut")
		if _, err := DecodeSpec(b[:cut]); err == nil {
			t.Fatalf("truncated at %d of %d bytes: got no error", cut, len(b))
		}
	})
}

func TestStatusRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(1, 1<<62)
		want := Status{
			State: rapid.SampledFrom([]State{Forked, Running, Ended}).Draw(t, "state"), Pid: rapid.IntRange(1, 1<<22).Draw(t, "pid"),
			Start: rapid.Uint64Range(1, 1<<60).Draw(t, "start"), Boot: "b" + anyText.Draw(t, "boot"), Shim: 1, ShimStart: 2,
			StartedWall: n.Draw(t, "sw"), StartedBoot: n.Draw(t, "sb"), Ready: rapid.Bool().Draw(t, "ready"), Times: rapid.Bool().Draw(t, "times"),
			Signals: rapid.SliceOfN(rapid.IntRange(1, 64), 1, 3).Draw(t, "signals"), Exit: -1, Signal: -1,
			StopUntil: rapid.Int64Range(1, 1<<62).Draw(t, "until"), StopSignalTick: rapid.Uint64Range(0, 1<<40).Draw(t, "stop signal tick"),
			StopTick: rapid.Uint64Range(0, 1<<40).Draw(t, "stop tick"),
		}
		if want.State == Ended {
			switch rapid.IntRange(0, 2).Draw(t, "how") {
			case 0:
				want.Exit = rapid.IntRange(0, 255).Draw(t, "exit")
			case 1:
				want.Signal, want.Core = rapid.IntRange(1, 64).Draw(t, "signal"), rapid.Bool().Draw(t, "core")
			case 2:
				want.Error = "e" + anyText.Draw(t, "error")
			}
			want.EndedWall, want.EndedBoot, want.UTime, want.STime, want.MaxRSS = 1, 2, 3, 4, n.Draw(t, "rss")
			want.Tail, want.Orphans, want.Dropped = anyText.Draw(t, "tail"), rapid.IntRange(0, 9).Draw(t, "left"), n.Draw(t, "dropped")
			want.ConsoleDropped = n.Draw(t, "console dropped")
			want.StdoutBytes = n.Draw(t, "stdout bytes")
			want.StderrBytes = n.Draw(t, "stderr bytes")
			want.Lingered = rapid.Bool().Draw(t, "lingered")
		}
		b := want.Append(nil)
		got, err := DecodeStatus(append(b, 0, 0))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v\n%s", err, cmp.Diff(want, got))
		}
		cut := rapid.IntRange(0, len(b)-1).Draw(t, "cut")
		if _, err := DecodeStatus(b[:cut]); err == nil {
			t.Fatalf("truncated at %d of %d bytes: got no error", cut, len(b))
		}
	})
}

func TestDecodeErrors(t *testing.T) {
	cases := map[string]string{
		"":                                      "file is empty",
		"\x00\x00\x00":                          "file is empty",
		"garbage":                               "the last field is truncated",
		"garbage\x00":                           "not a list of key=value fields",
		"=x\x00":                                "not a list of key=value fields",
		"state=ended\x00":                       "missing version field",
		"version=7\x00":                         "unsupported version 7: expected 1",
		"version=x\x00":                         `invalid version "x": expected a number`,
		"version=1\x00state=ended\x00":          "file is truncated",
		"version=1\x00end=1\x00x=y\x00":         "unexpected fields after the end marker",
		"version=1\x00state=dead\x00end=1\x00":  "missing or unknown state",
		"version=1\x00state=ended\x00end=1\x00": "state ended requires exit, signal or error",
		"version=1\x00state=running\x00pid=0\x00end=1\x00": "state running requires pid and boot",
		"version=1\x00pid=99999999999999999999\x00":        `invalid pid "99999999999999999999": expected a number`,
	}
	for in, want := range cases {
		if _, err := DecodeStatus([]byte(in)); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", in, err, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("version=1\x00state=ended\x00exit=3\x00end=1\x00"))
	s := Spec{Args: []string{"x"}, Cwd: "/", LogDir: "a", Dest: "file", Mode: "standard"}
	f.Add(s.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := DecodeSpec(b); err == nil {
			if again, err := DecodeSpec(s.Append(nil)); err != nil || !reflect.DeepEqual(s, again) {
				t.Errorf("%+v is read back as %+v, %v", s, again, err)
			}
		}
		if s, err := DecodeStatus(b); err == nil && s.State == Ended && s.Exit < 0 && s.Signal < 0 && s.Error == "" {
			t.Errorf("ended without an outcome: %+v", s)
		}
	})
}

func FuzzCutFrame(f *testing.F) {
	f.Add(AppendFrame(AppendFrame(nil, "spawn", "runs/p/0"), "list"))
	f.Add([]byte{0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		body, size, err := CutFrame(b)
		if err != nil || size == 0 {
			return
		}
		if size > len(b) || size > MaxFrame || len(body) != size-frameHeaderSize || body[len(body)-1] != 0 {
			t.Fatalf("size %d, body %d of %d", size, len(body), len(b))
		}
		var fields []string
		for rest := body; len(rest) > 0; {
			var field []byte
			field, rest = CutField(rest)
			fields = append(fields, string(field))
		}
		if again := AppendFrame(nil, fields...); !bytes.Equal(again, b[:size]) {
			t.Fatalf("%q is written back as %q", b[:size], again)
		}
	})
}

// Supervisors and shims of all releases must agree on this encoding.
func TestRlimitsEncoding(t *testing.T) {
	const field = "rlimits=7 10 20 4 0 -1\x00"
	s := Spec{Args: []string{"x"}, Cwd: "/", LogDir: "a", Dest: ToFile, Mode: LogStandard}
	s.Rlimits = []Rlimit{{Resource: 7, Soft: 10, Hard: 20}, {Resource: 4, Soft: 0, Hard: -1}}
	encoded := string(s.Append(nil))
	if !strings.Contains(encoded, field) {
		t.Fatalf("%q lacks %q", encoded, field)
	}
	if decoded, err := DecodeSpec([]byte(encoded)); err != nil || !reflect.DeepEqual(decoded.Rlimits, s.Rlimits) {
		t.Errorf("got %v, %v; want %v", decoded.Rlimits, err, s.Rlimits)
	}
	if _, err := DecodeSpec([]byte(strings.Replace(encoded, field, "rlimits=7 10\x00", 1))); err == nil {
		t.Error("an incomplete limit was accepted")
	}
}
