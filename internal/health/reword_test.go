package health

import "testing"

const unhealthy = "check web/up is unhealthy: 3 consecutive failures; last probe: HTTP status 503"

func TestReword(t *testing.T) {
	for _, c := range []struct{ stored, want string }{
		{"web exited with status 0: " + unhealthy, unhealthy},
		{"crash loop: process web was killed by SIGTERM: " + unhealthy + "; last output: GET /health (on a1)", "crash loop: " + unhealthy + " (on a1)"},
		{"process web exited with status 0: " + unhealthy + "; last output: ERROR no db […] bye", unhealthy + "; last output: ERROR no db"},
		{"web exited with status 0: not healthy within 5s", "web was not healthy within 5s"},
		{"Memory limit exceeded: Requested: 96MB Maximum Used: 96MB\n\nMEMORY STATISTICS: \ncache 0\nrss 4096\n\n", "Memory limit exceeded: Requested: 96MB Maximum Used: 96MB"},
		{"FAILED: Memory limit exceeded: \nMEMORY STATISTICS post-OOM: \nanon: 0B\n (on a1)", "FAILED: Memory limit exceeded (on a1)"},
		{"sum was killed by SIGTERM: exceeded max_runtime (1m)", "sum exceeded max_runtime (1m)"},
		{`last line of stderr: "\x1b[31munknown directive \"gzipp\" in C:\x"`, `last line of stderr: "unknown directive "gzipp" in C:\x"`},
		{"Check web/up is failing: exit status 1 (output: \ufffd[1;31mdown)", "check web/up is failing: exit status 1 (output: down)"},
		{"process web exited with status 1; last output: bye", "process web exited with status 1; last output: bye"},
	} {
		if got := Reword(c.stored); got != c.want {
			t.Errorf("Reword(%q) = %q, want %q", c.stored, got, c.want)
		}
	}
}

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
