package health

import "testing"

const unhealthy = "check web/up is unhealthy: 3 consecutive failures; last probe: HTTP status 503"

func TestQuoteOutput(t *testing.T) {
	const crashed, stopped = "exited with status 1", "exited with status 0: " + unhealthy
	for _, c := range []struct{ exit, output, want string }{
		{crashed, "", ""},
		{crashed, `{"event":"no field \"x\""}`, `"{"event":"no field "x""}"`},
		{crashed, `{"error":"no field \"x\""}`, `"no field "x""`},
		{crashed, JoinOutput("a", "b"), `stderr: "a" | stdout: "b"`},
		{crashed, "\x1b[31ma\x1b]0;title\a\r\n\u009b\u202eb", `"a····b"`},
		{stopped, `127.0.0.1 - - "GET /health HTTP/1.1" 503`, ""},
		{stopped, JoinOutput("bye", "[error] no upstream"), `"[error] no upstream"`},
	} {
		f := Failure{Process: "web", Exit: c.exit, Output: c.output}
		if got := f.QuoteOutput(); got != c.want {
			t.Errorf("%+q: got %q, want %q", f, got, c.want)
		}
	}
}
