package logscan

import (
	"slices"
	"strings"
	"testing"
)

// The error is found in the output of programs in several languages, not a frame of its trace.
func TestSummarize(t *testing.T) {
	for name, c := range map[string]struct{ output, want string }{
		"nothing": {"", ""},
		"a line":  {"starting\nno route to the store\n\n", "no route to the store"},
		"Python": {`Traceback (most recent call last):
  File "/srv/app.py", line 3, in <module>
    open("config.yaml")
FileNotFoundError: [Errno 2] No such file or directory: 'config.yaml'
`, "FileNotFoundError: [Errno 2] No such file or directory: 'config.yaml'"},
		"Go": {"ready\npanic: no luck\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:3 +0x1d\nexit status 2\n", "panic: no luck"},
		"Java": {`Exception in thread "main" java.lang.IllegalStateException: no server
	at Main.main(Main.java:5)
Caused by: java.net.BindException: Address already in use
	at Main.open(Main.java:9)
	... 1 more
`, "Caused by: java.net.BindException: Address already in use"},
		"Node.js": {`Error: listen EADDRINUSE: address already in use :::8080
    at Server.listen (node:net:1817:16)
Emitted 'error' event on Server instance at:
    at emitErrorNT (node:net:1796:8) {
  code: 'EADDRINUSE'
}

Node.js v18.19.0
`, "Error: listen EADDRINUSE: address already in use :::8080"},
		"Gunicorn": {`  File "<frozen importlib._bootstrap>", line 1142, in _find_and_load_unlocked
ModuleNotFoundError: No module named 'shop'
[744] [INFO] Worker exiting (pid: 744)
[720] [INFO] Shutting down: Master
[720] [INFO] Reason: Worker failed to boot.
`, "ModuleNotFoundError: No module named 'shop' […] [720] [INFO] Reason: Worker failed to boot."},
		"PostgreSQL":   {"ERROR:  no relation x\nLINE 1: table x\n              ^\n", "ERROR:  no relation x"},
		"SQLite":       {"Parse error near line 1\n  selec 1\n  ^--- error here\n", "Parse error near line 1"},
		"an old error": {"ValueError: 3\ngoing on\nno license\n", "no license"},
	} {
		if got := Summarize(c.output); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestExcerpt(t *testing.T) {
	frames := strings.Repeat("main.f()\n\t/src/main.go:3 +0x1d\n", 20)
	for output, want := range map[string][]string{
		"":                                   {""},
		"1\n2\n3\n4\n":                       {"2", "3", "4"},
		"1\npanic: no\n\n" + frames:          {"panic: no", "", "main.f()"},
		strings.TrimPrefix(frames, "main.f"): {"\t/src/main.go:3 +0x1d", "main.f()", "\t/src/main.go:3 +0x1d"},
	} {
		lines := strings.Split(strings.TrimSuffix(output, "\n"), "\n")
		var got []string
		for _, i := range selectExcerpt(lines, 3, 0) {
			got = append(got, lines[i])
		}
		if !slices.Equal(got, want) {
			t.Errorf("input %.20q: got %q, want %q", output, got, want)
		}
	}
}

// The outputs are those of Node.js 20, with fewer frames.
func TestPlaceOfSyntaxError(t *testing.T) {
	const frame = "    at wrapSafe (node:internal/modules/cjs/loader:1464:18)\n"
	for name, c := range map[string]struct{ head, want string }{
		"script":        {"/app/a.js:3\nfoo(;\n    ^\n\n", "/app/a.js:3 […] SyntaxError: no"},
		"module":        {"file:///app/a.mjs:3\nfoo(;\n    ^\n\n", "file:///app/a.mjs:3 […] SyntaxError: no"},
		"end of input":  {"/app/a.js:9\n\n\n\n", "/app/a.js:9 […] SyntaxError: no"},
		"in JSON.parse": {"<anonymous_script>:1\n{x\n ^\n\n", "SyntaxError: no"},
	} {
		for _, frames := range []int{1, 10} {
			lines := strings.Split("starting\n"+c.head+"SyntaxError: no\n"+strings.Repeat(frame, frames)+"\nNode.js v20.19.0", "\n")
			var excerpt []string
			for _, i := range selectExcerpt(lines, 5, 0) {
				excerpt = append(excerpt, lines[i])
			}
			if got := Summarize(strings.Join(excerpt, "\n")); got != c.want {
				t.Errorf("%s with %d frames: got %q, want %q", name, frames, got, c.want)
			}
		}
	}
}

func TestSummarizeShortensSandboxPaths(t *testing.T) {
	const tail = "/ci/runs/1/python: can't open '/mesos/slaves/a/frameworks/f/executors/e/runs/r/sandbox/runs/app.py': missing"
	const want = "/ci/runs/1/python: can't open '…/sandbox/runs/app.py': missing"
	if got := Summarize(tail); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
