package logscan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestQuoteDecodesJSON(t *testing.T) {
	for line, want := range map[string]string{
		`{"level":"fatal","ts":1.5,"msg":"open failed","error":"no db7","stacktrace":"main.f\n\tmain.go:3"}`: "open failed: no db7",

		`{"message":"open failed","err":{"type":"Error","message":"no db7"}}`: "open failed: no db7",
		`{"msg":"no db7","err":{"message":"no db7"}}`:                         "no db7",
		`{"msg":"open failed","error":{"code":7}}`:                            `open failed: {"code":7}`,
		`{"Message":"open failed","error":null,"err":false}`:                  "open failed",
		`{"error":"no db7"}`: "no db7",

		`{"message":"run failed","stack_trace":"a.AException: no bean\n\tat A.b(A.java:1)\nCaused by: a.BException: no db7\n\t... 3 more\n"}`: "run failed: Caused by: a.BException: no db7",

		`{"exc_info":"Traceback (most recent call last):\n  File \"a.py\", line 9\ndb.OpError: no table\n[SQL: select 1]\n(More: docs)"}`: "db.OpError: no table (More: docs)",

		// An error at any depth, or a routine level, reduces a line.
		`{"s":"I","c":"ACCESS","msg":"no key","attr":{"error":{"code":30,"errmsg":"too open"}}}`: "no key: too open",
		`{"msg":"no start","causes":[{"step":1},{"err":"no db7"}]}`:                              "no start: no db7",
		`{"level":"error","message":"unhandled","stack":"TypeError: no db7\n    at a.js:3"}`:     "unhandled: TypeError: no db7",
		`{"level":"info","msg":"listening","port":80}`:                                           "listening",
		`{"level":30,"msg":"listening","port":80}`:                                               "listening",

		// Otherwise its other fields follow.
		`{"time":"10:00","level":"ERROR","msg":"missing variable","name":"API_KEY","set":false}`: "missing variable name=API_KEY set=false",
		`{"level":40,"pid":7,"msg":"missing variables","names":["A","B"],"hint":null}`:           `missing variables names=["A","B"]`,
		`{"s":"W","msg":"no file","attr":{"path":"/srv/a","error":0}}`:                           "no file attr.path=/srv/a attr.error=0",
		`{"level":"fatal","msg":"no tenant","tenant_id":"acme","stacktrace":"main.f\n\ta.go:3"}`: "no tenant tenant_id=acme",
		`{"@message":"no file","path":"/srv/a"}`:                                                 "no file path=/srv/a",
		`{"level":"info","fields":{"text":"no file","error":"denied"}}`:                          "denied fields.text=no file",
		`{"event":"no file","error":"denied"}`:                                                   "denied event=no file",

		`{"msg":"\u001b[31ma\u001b[0m\nb\u0007\u202e"}`:            "a b··",
		`{"msg":"dial postgres:\/\/shop:secret@db7\/shop failed"}`: "dial postgres://xxxxx@db7/shop failed",
		`{"msg":"dial postgres://shop:secret\n@db7/shop failed"}`:  "dial postgres://xxxxx@db7/shop failed",
		`{"msg":"GET https://a/?q=\u0022x\u0022\u0026key=secret"}`: "GET https://a/?q=xxxxx",
		`{"error":{"url":"https:\/\/shop:secret@db7"}}`:            `{"url":"https://xxxxx@db7"}`,
	} {
		if got := Quote(line); got != want {
			t.Errorf("Quote(%s) = %q, want %q", line, got, want)
		}
	}
	for _, line := range []string{"", "no db7", `{"event":"no db7"}`, `{"msg":""}`, `{"msg":"no d…,"status":502}`, `["msg"]`, `{"msg":"a"} b`} {
		if got := Quote(line); got != line {
			t.Errorf("Quote(%s) = %q, want it unchanged", line, got)
		}
	}
}

func TestShortenJSON(t *testing.T) {
	const limit = 100
	line := `{"level":50,"pid":7,"msg":"begin ` + strings.Repeat(`\"ü`, 200) + ` end","err":"no db7"}`
	short, ok := ShortenJSON(line, limit)
	decoded := Quote(short)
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

func TestLongJSONLineKeepsItsCause(t *testing.T) {
	padding := strings.Repeat("x", 5000)
	frames := strings.Repeat(`  File \"a.py\", line 9\n`, 100)
	for line, want := range map[string]string{
		`{"level":"error","msg":"missing variable","build":"` + padding + `","name":"API_KEY"}`:                     "name=API_KEY",
		`{"msg":"no start\nTraceback (most recent call last):\n` + frames + `A.BError: no table\n` + padding + `"}`: "no start A.BError: no table",
	} {
		short, _ := ShortenJSON(line, 180)
		for _, got := range []string{Quote(line), Quote(short)} {
			if !strings.Contains(got, want) || len(got) > maxTextBytes+maxFieldsBytes {
				t.Errorf("got %q, want a short line with %q", got, want)
			}
		}
	}
}

func TestErrorInJSONKeepsItsDetails(t *testing.T) {
	calls := strings.Repeat(`\n    at load (/srv/app/config.js:1:23)`, 8)
	const settings = `Error: Invalid settings:\n  DATABASE_URL: Required\n  PORT: Expected number`
	for err, want := range map[string]string{
		settings + calls:              "no start: Error: Invalid settings: DATABASE_URL: Required PORT: Expected number",
		`config\n` + settings + calls: "no start: config Error: Invalid settings: DATABASE_URL: Required PORT: Expected number",

		`Error: no store\n\nCaused by:\n    0: connect\n    1: no db7` + calls:   "no start: Error: no store Caused by: 0: connect 1: no db7",
		`TypeError: fetch failed` + calls + `\n  [cause]: Error: no db7` + calls: "no start: TypeError: fetch failed [cause]: Error: no db7",
	} {
		if got := Quote(`{"level":"error","msg":"no start","error":"` + err + `"}`); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Lines are repeats although their IDs and numbers differ, but not if they name different things.
func TestFoldJSONLines(t *testing.T) {
	lines := []string{
		`{"level":"warn","msg":"missing variable","name":"A","try":1,"conn_id":"abc"}`,
		`{"level":"warn","msg":"missing variable","name":"B","try":2,"conn_id":"def"}`,
		`{"level":"warn","msg":"missing variable","name":"A","try":3,"conn_id":"ghi"}`,
	}
	want := []Line{{Text: lines[1]}, {Text: lines[2], Repeated: true}}
	if got := FoldRepeats(SplitLines(strings.Join(lines, "\n"), time.Time{}), Line.Key); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The fields of a request, which the cut removes, differ in length between repeats.
func TestCutKeepsEndOfField(t *testing.T) {
	line := func(duration string) string {
		return `{"code":"unknown","detail":"open /` + strings.Repeat("data/", 20) + `: not a directory","agent":"` + strings.Repeat("x", 200) +
			`","response.duration":"` + duration + `","status":500,"level":"error","msg":"request failed"}`
	}
	if got := Quote(line("4.1ms")); !strings.Contains(got, ": not a directory…") || !strings.HasSuffix(got, " status=500") {
		t.Errorf("got %q, want the whole detail and the status", got)
	}
	if a, b := decodedKey(line("4.1ms")), decodedKey(line("978.66µs")); a != b {
		t.Errorf("repeats have the keys %q and %q", a, b)
	}
}

// The throughput must not depend on the depth.
func BenchmarkQuoteNestedJSON(b *testing.B) {
	for _, shape := range []struct{ name, open, close string }{
		{"objects", `{"n":1,"a":`, "}"},
		{"arrays", `[{"n":1},`, "]"},
		{"stacks", `{"stack":`, "}"},
	} {
		for _, depth := range []int{500, 5000} {
			line := `{"msg":"no start","a":` + strings.Repeat(shape.open, depth) + "1" + strings.Repeat(shape.close, depth) + "}"
			b.Run(fmt.Sprint(shape.name, "/", depth), func(b *testing.B) {
				b.SetBytes(int64(len(line)))
				for b.Loop() {
					Quote(line)
				}
			})
		}
	}
}
