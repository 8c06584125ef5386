package why

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/task"
)

// The path is found in what programs in several languages say of a missing file.
func TestMissingFile(t *testing.T) {
	dir := task.Dir(t.TempDir())
	if err := os.MkdirAll(filepath.Join(dir.Sandbox(), "conf"), 0o755); err != nil {
		t.Fatal(err)
	}
	at, beside := dir.Sandbox(), t.TempDir()
	if err := os.WriteFile(filepath.Join(beside, "app.js"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	v := &observer.View{Dir: dir, Launch: &task.Launch{SourceFile: "t.yaml", SourceDir: beside}}
	for line, want := range map[string]string{
		"cat: a.yaml: No such file or directory":                                    at + `/a.yaml is missing: there is no "a.yaml" in ` + at,
		"bash: line 1: ./web: No such file or directory":                            at + `/web is missing: there is no "web" in ` + at,
		"panic: open conf/b/a.yaml: no such file or directory":                      at + `/conf/b/a.yaml is missing: there is no "b" in ` + at + "/conf",
		"FileNotFoundError: [Errno 2] No such file or directory: '/nowhere/a.yaml'": `/nowhere/a.yaml is missing: there is no "nowhere" in /`,
		"python3: can't open file '/nowhere/app.py': [Errno 2] No such file":        `/nowhere/app.py is missing: there is no "nowhere" in /`,
		"Error: ENOENT: no such file or directory, open 'conf'":                     at + "/conf was missing, and is there now",
		"Error: Cannot find module '" + at + "/app.js'":                             at + "/app.js is missing, but there is one beside the task's file: add `cwd: .`",
		"no such file": "",
	} {
		if got := missingFile(v, "", line); got != want || !noFile.MatchString(line) {
			t.Errorf("%s\ngives %q, want %q", line, got, want)
		}
	}
	if got := roomLeft(at); !strings.Contains(got, " has room for ") {
		t.Errorf("of the disk it says %q", got)
	}
}

// A time of day is no port: one of them is that of sshd.
func TestListener(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	port := l.Addr().(*net.TCPAddr).Port
	line := fmt.Sprintf("2026/12/20 17:22:05 [emerg] bind() to 0.0.0.0:%d failed (98: Address already in use)", port)
	if got, want := listener(&observer.View{}, "web", line), fmt.Sprintf("port %d is in use: process %d ", port, os.Getpid()); !strings.HasPrefix(got, want) {
		t.Errorf("it says %q, want %q", got, want)
	}
	if got := dateOrTime.ReplaceAllString("2026-12-20T17:22:05.7 [::1]:8022", ""); len(number.FindAllString(got, -1)) != 3 {
		t.Errorf("left of the line: %q", got)
	}
}

func TestLowPort(t *testing.T) {
	isolation := task.ImageIsolation()
	v := &observer.View{Launch: &task.Launch{Task: task.Task{Isolation: &isolation}}}
	for line, want := range map[string]bool{
		"httpd: bind: Permission denied":                                               true,
		"nginx: [emerg] bind() to 0.0.0.0:80 failed (13: Permission denied)":           true,
		"(13)Permission denied: AH00072: make_sock: could not bind to address [::]:80": true,
		"Error: listen EACCES: permission denied 0.0.0.0:80":                           true,
		"listen unix /run/web: bind: permission denied":                                false,
		"cat: /etc/shadow: Permission denied":                                          false,
	} {
		for _, isolation.Users = range task.Scopes {
			got := explain(v, show.Tail{Lines: []string{line}})
			if strings.Contains(got, "publish") != (want && isolation.Users == task.Private) {
				t.Errorf("%s\nwith users: %s gives %q", line, isolation.Users, got)
			}
		}
	}
}
