package why

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// The path is extracted from the missing-file errors of programs in several languages.
func TestDiagnoseMissingFile(t *testing.T) {
	dir := task.Dir(t.TempDir())
	if err := os.MkdirAll(filepath.Join(dir.Sandbox(), "conf"), 0o755); err != nil {
		t.Fatal(err)
	}
	sandbox, sourceDir := dir.Sandbox(), t.TempDir()
	if err := os.WriteFile(filepath.Join(sourceDir, "app.js"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	v := &taskdir.View{Dir: dir, Launch: &task.Launch{SourceFile: "t.yaml", SourceDir: sourceDir}}
	hint := sandbox + "/app.js is missing, but exists next to the task file; add `cwd: .`"
	for line, want := range map[string]string{
		"cat: app.js: No such file or directory":                             hint,
		"bash: line 1: ./app.js: No such file or directory":                  hint,
		"panic: open app.js: no such file or directory":                      hint,
		"FileNotFoundError: [Errno 2] No such file or directory: 'app.js'":   hint,
		"Error: Cannot find module '" + sandbox + "/app.js'":                 hint,
		"python3: can't open file '/nowhere/app.js': [Errno 2] No such file": "",
		"Error: ENOENT: no such file or directory, open 'conf'":              "",
		`open() "favicon.ico" failed (2: No such file or directory)`:         "",
		"no such file": "",
	} {
		if got := diagnoseMissingFile(v, "", line); got != want || !missingFileRE.MatchString(line) {
			t.Errorf("%s\ngot %q, want %q", line, got, want)
		}
	}
}

func TestUnconfirmedErrorGetsNoHint(t *testing.T) {
	for _, line := range []string{"No space left on device", "Too many open files", "cannot fork", "Address already in use"} {
		if got := Explain(failedTask(t, "serve", line), AllProcesses, TaskAndHost).String(); strings.Contains(got, "hint:") || !strings.Contains(got, line) {
			t.Errorf("want only a quotation, got\n%s", got)
		}
	}
}

// A timestamp must not be mistaken for a port: 22 in this one is sshd's port.
func TestDiagnosePortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	port := l.Addr().(*net.TCPAddr).Port
	line := fmt.Sprintf("2026/12/20 17:22:05 [emerg] bind() to 0.0.0.0:%d failed (98: Address already in use)", port)
	if got, want := diagnosePortInUse(&taskdir.View{}, line), fmt.Sprintf("port %d is in use by process %d ", port, os.Getpid()); !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want prefix %q", got, want)
	}
	const structured = `{"time":"2026-12-20T17:22:05.7+05:30","pid":53,"addr":"[::1]:8022"}`
	if got := addressPorts(notAnAddressRE.ReplaceAllString(structured, "")); len(got) != 1 || got[0] != "8022" {
		t.Errorf("ports = %q, want only 8022", got)
	}
}

func TestDiagnosePrivilegedPort(t *testing.T) {
	isolation := task.ImageIsolation()
	v := &taskdir.View{Launch: &task.Launch{Task: task.Task{Isolation: &isolation}}}
	for line, want := range map[string]bool{
		"httpd: bind: Permission denied":                                               true,
		"nginx: [emerg] bind() to 0.0.0.0:80 failed (13: Permission denied)":           true,
		"(13)Permission denied: AH00072: make_sock: could not bind to address [::]:80": true,
		"Error: listen EACCES: permission denied 0.0.0.0:80":                           true,
		"listen unix /run/web: bind: permission denied":                                false,
		"cat: /etc/shadow: Permission denied":                                          false,
	} {
		for _, isolation.Users = range task.Scopes {
			got := diagnoseResource(v, "", line)
			if strings.Contains(got, "publish") != (want && isolation.Users == task.Private) {
				t.Errorf("%s\nwith users: %s: got %q", line, isolation.Users, got)
			}
		}
	}
}

func TestOutputHasNoColorCodes(t *testing.T) {
	got := Explain(failedTask(t, "serve", "\x1b[31mBOOT FAILED\x1b[0m"), AllProcesses, TaskAndHost).String()
	if !strings.Contains(got, " BOOT FAILED\n") {
		t.Errorf("want the line without its colors:\n%s", got)
	}
}
