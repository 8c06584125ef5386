package logscan

import (
	"strings"
	"testing"
)

func TestDecode(t *testing.T) {
	for line, want := range map[string]string{
		`{"level":"fatal","ts":1.5,"msg":"open failed","error":"no db7","stacktrace":"main.f\n\tmain.go:3"}`: "open failed: no db7",

		`{"message":"open failed","err":{"type":"Error","message":"no db7"}}`: "open failed: no db7",
		`{"msg":"no db7","err":{"message":"no db7"}}`:                         "no db7",
		`{"msg":"open failed","error":{"code":7}}`:                            `open failed: {"code":7}`,
		`{"Message":"open failed","error":null,"err":false}`:                  "open failed",
		`{"error":"no db7"}`: "no db7",

		`{"message":"run failed","stack_trace":"a.AException: no bean\n\tat A.b(A.java:1)\nCaused by: a.BException: no db7\n\t... 3 more\n"}`: "run failed: Caused by: a.BException: no db7",

		`{"msg":"\u001b[31ma\u001b[0m\nb\u0007\u202e"}`:            "a b··",
		`{"msg":"dial postgres:\/\/shop:secret@db7\/shop failed"}`: "dial postgres://xxxxx@db7/shop failed",
		`{"msg":"dial postgres://shop:secret\n@db7/shop failed"}`:  "dial postgres://xxxxx@db7/shop failed",
		`{"error":{"url":"https:\/\/shop:secret@db7"}}`:            `{"url":"https://xxxxx@db7"}`,
	} {
		if got := Decode(line); got != want {
			t.Errorf("Decode(%s) = %q, want %q", line, got, want)
		}
	}
	for _, line := range []string{"", "no db7", `{"event":"no db7"}`, `{"msg":""}`, `{"msg":"no d…,"status":502}`, `["msg"]`, `{"msg":"a"} b`} {
		if got := Decode(line); got != line {
			t.Errorf("Decode(%s) = %q, want it unchanged", line, got)
		}
	}
}

func TestShortenJSON(t *testing.T) {
	const limit = 100
	line := `{"level":50,"pid":7,"msg":"begin ` + strings.Repeat(`\"ü`, 200) + ` end","err":"no db7"}`
	short, ok := ShortenJSON(line, limit)
	decoded := Decode(short)
	if !ok || len(short) > limit || !strings.HasPrefix(decoded, "begin ") || !strings.HasSuffix(decoded, " end: no db7") {
		t.Errorf("got %s, %v, want both ends of the message and the error in %d bytes", short, ok, limit)
	}
	if len(FindErrors([]string{short})) != 1 {
		t.Errorf("%s is no longer an error", short)
	}
	if got, _ := ShortenJSON(line, len(line)); got != line {
		t.Errorf("got %s, want a line that fits unchanged", got)
	}
}
