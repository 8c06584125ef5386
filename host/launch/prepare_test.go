package launch

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

func parse(t *testing.T, text string) *file.File {
	t.Helper()
	f, err := file.Parse("t.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestPrepare(t *testing.T) {
	f := parse(t, `
name: web
processes:
  - name: serve
    cmdline: "serve --port {{thermos.ports[http]}} --admin {{thermos.ports[admin]}} --id {{thermos.task_id}} {{profile.flags}}"
`)
	l, _, err := Prepare(Request{
		File: f, Ports: map[string]int{"http": 8080}, Bindings: map[string]string{"profile.flags": "-x"},
	}, testTime)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(l.ID, "web-20260301-120000-") {
		t.Errorf("ID = %q", l.ID)
	}
	want := "serve --port 8080 --admin " + strconv.Itoa(l.Ports["admin"]) + " --id " + l.ID + " -x"
	if got := l.Task.Processes[0].Cmdline; got != want {
		t.Errorf("Cmdline = %q, want %q", got, want)
	}
	if l.Ports["admin"] < 1024 {
		t.Errorf("admin port = %v, want at least 1024", l.Ports["admin"])
	}
	if l.SourceFile != "t.yaml" {
		t.Errorf(`SourceFile = %q, want "t.yaml"`, l.SourceFile)
	}
	if want := testTime.UnixNano(); l.Launched != want {
		t.Errorf("Launched = %v, want %v", l.Launched, want)
	}
	if l.User != l.Owner {
		t.Errorf("User = %q, want the owner, %q", l.User, l.Owner)
	}
	if l.User == "" {
		t.Error("User is empty, want a name")
	}
	if _, err := l.Encode(); err != nil {
		t.Error(err)
	}
}

// A relative working directory is relative to the task's file.
func TestPrepareResolvesCwd(t *testing.T) {
	const text = `
cwd: "{{profile.app}}/data"
processes:
  - {name: a, cmdline: x}
  - {name: b, cmdline: x, cwd: ..}
  - {name: c, cmdline: x, cwd: /srv}
`
	f, err := file.Parse("/etc/shop/web/t.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	req := Request{File: f, Bindings: map[string]string{"profile.app": "app"}}
	l, _, err := Prepare(req, testTime)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"/etc/shop/web/app/data", "/etc/shop", "/srv"}
	for i, p := range l.Task.Processes {
		if got := l.Task.CwdOf(p); got != want[i] {
			t.Errorf("%s runs in %s, want %s", p.Name, got, want[i])
		}
	}
	checkDiff(t, Compare, req, l, "")
	single := SingleProcessTask("simple", []string{"true"})
	single.Cwd = "."
	cwd, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	if l, _, err = Prepare(Request{Single: single}, testTime); err != nil || l.Task.Cwd != cwd {
		t.Errorf("a single command runs in %q, want %q (%v)", l.Task.Cwd, cwd, err)
	}
}

// PATH comes from the host's task defaults, unless the environment overrides it.
func TestPrepareSetsPath(t *testing.T) {
	for _, c := range []struct{ file, env, want string }{
		{"path: /opt/bin:/bin\n", "", "/opt/bin:/bin"},
		{"path: /opt/bin:/bin\n", "/mine", "/mine"},
		{"max-snooze: 1h\n", "", sandbox.DefaultPath},
		{"path: /opt/bin\nwhat is this\n", "", sandbox.DefaultPath},
	} {
		t.Setenv("DEWAR_PATH", c.env)
		settings := filepath.Join(t.TempDir(), "executor.yaml")
		if err := os.WriteFile(settings, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		l, _, err := Prepare(Request{Single: SingleProcessTask("p", []string{"true"}), Settings: settings}, testTime)
		if err != nil || l.Path != c.want {
			t.Errorf("with %q and DEWAR_PATH=%s: PATH is %s, want %s (%v)", c.file, c.env, l.Path, c.want, err)
		}
	}
}

// A settings file that other users can modify is rejected, because it controls what root's
// tasks execute.
func TestPrepareRejectsWritableSettings(t *testing.T) {
	settings := filepath.Join(t.TempDir(), "executor.yaml")
	if err := errors.Join(os.WriteFile(settings, []byte("path: /tmp\n"), 0o600), os.Chmod(settings, 0o666)); err != nil {
		t.Fatal(err)
	}
	l, _, err := Prepare(Request{Single: SingleProcessTask("p", []string{"true"}), Settings: settings}, testTime)
	if want := "other users can modify the file: it is world-writable; run: chmod go-w " + settings; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("PATH is %q, %v; want %s", l.Path, err, want)
	}
}

// Templates in checks and lifecycle calls are expanded, and a named port in a check resolves to
// one of the launch's ports.
func TestPrepareBindsChecks(t *testing.T) {
	f := parse(t, `
processes:
  - name: serve
    cmdline: "serve {{thermos.ports[health]}} {{thermos.ports[admin]}}"
    checks:
      - {shell: "probe {{thermos.ports[admin]}} {{thermos.task_id}}"}
      - {name: http, http: {endpoint: "/{{mesos.instance}}", headers: {Host: "{{profile.host}}"}}}
      - {name: tcp, tcp: {port: "{{thermos.ports[admin]}}"}}
lifecycle: {http: {port: admin, shutdown_endpoint: "/{{profile.host}}"}}
`)
	l, _, err := Prepare(Request{File: f, Bindings: map[string]string{"profile.host": "shop"}}, testTime)
	if err != nil {
		t.Fatal(err)
	}
	checks, admin := l.Task.Processes[0].Checks, strconv.Itoa(l.Ports["admin"])
	for desc, texts := range map[string][2]string{
		"shell":             {"probe " + admin + " " + l.ID, checks[0].Shell},
		"endpoint":          {"/0", checks[1].HTTP.Endpoint},
		"header":            {"shop", checks[1].HTTP.Headers["Host"]},
		"shutdown_endpoint": {"/shop", l.Task.Lifecycle.HTTP.ShutdownEndpoint},
		"command line":      {"serve " + strconv.Itoa(checks[1].HTTP.Port.Number(l.Ports)) + " " + strconv.Itoa(checks[2].TCP.Port.Number(nil)), l.Task.Processes[0].Cmdline},
		"port":              {admin, strconv.Itoa(l.Task.Lifecycle.HTTP.Port.Number(l.Ports))},
	} {
		if texts[0] != texts[1] {
			t.Errorf("%s is %q, want %q", desc, texts[1], texts[0])
		}
	}
	data, err := l.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := task.ReadLaunch(data); err != nil {
		t.Error(err)
	}
}

// Port map entries refer to ports of the launch or to numbers. A port specified by the user
// takes precedence.
func TestPrepareAppliesPortMap(t *testing.T) {
	f := parse(t, `
processes: [{name: serve, cmdline: "{{thermos.ports[web]}} {{thermos.ports[ops]}} {{thermos.ports[http]}} {{thermos.ports[given]}}"}]
announce: {primary_port: web, portmap: {web: http, ops: 8081, given: http}}
`)
	l, _, err := Prepare(Request{File: f, Ports: map[string]int{"given": 7}}, testTime)
	if err != nil {
		t.Fatal(err)
	}
	http := strconv.Itoa(l.Ports["http"])
	if got, want := l.Task.Processes[0].Cmdline, http+" 8081 "+http+" 7"; got != want || http == "0" {
		t.Errorf("Cmdline = %q, want %q", got, want)
	}
}

// In a file with several tasks, only the selected one requires bindings and is allocated ports.
func TestPrepareBindsOneTask(t *testing.T) {
	f := parse(t, `
tasks:
  - {name: a, processes: [{name: p, cmdline: "{{x}} {{thermos.ports[http]}}"}]}
  - {name: b, resources: {cpu: 1, ram: "{{size}}", swap: 1GB}, processes: [{name: p, cmdline: "{{y}} {{thermos.ports[admin]}}", check: {http: {port: admin}}}]}
`)
	l, warnings, err := Prepare(Request{File: f, Task: "a", Bindings: map[string]string{"x": "1"}}, testTime)
	if err != nil || len(warnings) > 0 {
		t.Fatalf("got %v, %v; want no error or warning", err, warnings)
	}
	if l.Ports["http"] == 0 || len(l.Ports) != 1 {
		t.Errorf("Ports = %v, want only http", l.Ports)
	}
	_, _, err = Prepare(Request{File: f, Task: "b", Bindings: map[string]string{"x": "1"}}, testTime)
	if err == nil || !strings.Contains(err.Error(), "{{y}} is not bound") || !strings.Contains(err.Error(), "{{size}} is not bound") {
		t.Errorf("got %v, want errors for the unbound y and size", err)
	}
}

// An unused value causes a warning, unless another task in the file uses it.
func TestPrepareWarnsOfUnusedValues(t *testing.T) {
	f := parse(t, `
tasks:
  - name: a
    announce: {portmap: {admin: http}}
    processes: [{name: p, cmdline: "{{x}} {{thermos.ports[http]}}"}]
  - {name: b, processes: [{name: p, cmdline: "{{y}} {{thermos.ports[htp]}}"}]}
`)
	_, warnings, err := Prepare(Request{File: f, Task: "a",
		Ports:    map[string]int{"http": 1, "htpp": 2, "htp": 3, "admin": 4},
		Bindings: map[string]string{"x": "{{z}}", "y": "1", "z": "1", "zz": "1"}}, testTime)
	want := []string{`--port htpp=2: warning: port "htpp" is not used`, "--bind zz: warning: {{zz}} is not used"}
	if err != nil || !slices.Equal(warnings, want) {
		t.Errorf("got warnings %q, %v; want %q", warnings, err, want)
	}
}

// The variables that processes inherit from the caller are recorded at launch.
func TestPrepareRecordsEnvironment(t *testing.T) {
	for _, test := range []struct{ set, path string }{
		{"/opt/bin", "/opt/bin"},
		{"", sandbox.DefaultPath},
	} {
		t.Setenv("DEWAR_PATH", test.set)
		t.Setenv("LANG", "C.UTF-8")
		t.Setenv("TZ", "Asia/Tokyo")
		l, _, err := Prepare(Request{Single: SingleProcessTask("simple", []string{"true"})}, testTime)
		if err != nil || l.Path != test.path || l.Lang != "C.UTF-8" || l.TZ != "Asia/Tokyo" {
			t.Errorf("PATH %q, LANG %q, TZ %q: %v", l.Path, l.Lang, l.TZ, err)
		}
	}
}

func TestPrepareSingle(t *testing.T) {
	l, _, err := Prepare(Request{ID: "one", Single: SingleProcessTask("simple", []string{"echo", "{{thermos.ports[a]}}", "{{x}}", "{{thermos.ports[a]}}"}), Bindings: map[string]string{"x": "y z"}}, testTime)
	if err != nil {
		t.Fatal(err)
	}
	port := strconv.Itoa(l.Ports["a"])
	if diff := cmp.Diff([]string{"echo", port, "y z", port}, l.Task.Processes[0].Argv); diff != "" {
		t.Errorf("argv (-want +got):\n%s", diff)
	}
	l, _, err = Prepare(Request{Single: SingleProcessTask("simple", []string{"echo a; echo b"})}, testTime)
	if err != nil || l.Task.Processes[0].Cmdline != "echo a; echo b" || l.Task.Processes[0].Argv != nil {
		t.Errorf("one-word command: got %+v, %v", l.Task.Processes, err)
	}
}

func TestPrepareErrors(t *testing.T) {
	const two = "tasks:\n- {name: a, processes: [{name: p, cmdline: 'true'}]}\n- {name: b, processes: [{name: p, cmdline: 'true'}]}\n"
	const port = "processes: [{name: p, cmdline: 'echo {{thermos.ports[http]}}'}]"
	const user = "processes: [{name: p, cmdline: 'true', user: nobody-knows-me}]"
	for _, test := range []struct {
		name string
		req  Request
		want string
	}{
		{"several tasks", Request{File: parse(t, two)}, "t.yaml: the file has 2 tasks: select one with --task NAME (a, b)"},
		{"another task", Request{File: parse(t, two), Task: "c"}, `t.yaml: the file has no task named "c" (available: a, b)`},
		{"id", Request{File: parse(t, two), Task: "a", ID: "../x"}, `task ID "../x" starts with`},
		{"unbound", Request{Single: SingleProcessTask("s", []string{"echo {{nobody.binds}}"})}, "invalid command: {{nobody.binds}} is not bound"},
		{"a template in another", Request{Single: SingleProcessTask("s", []string{"echo {{a{{b}}}}"}), Bindings: map[string]string{"b": "1"}}, "invalid command: nested templates are not supported in {{aNAME}}"},
		{"a misspelled port", Request{File: parse(t, port), Ports: map[string]int{"htp": 1}}, `--port htp=1: unknown port "htp"; did you mean "http"?`},
		{"a misspelled port of a command", Request{Single: SingleProcessTask("s", []string{"echo {{thermos.ports[http]}}"}), Ports: map[string]int{"htp": 1}}, `did you mean "http"?`},
		{"user", Request{Single: SingleProcessTask("s", []string{"true"}), User: "nobody-knows-me"}, "unknown user nobody-knows-me"},
		{"user of a process", Request{File: parse(t, user)}, `process "p": unknown user nobody-knows-me`},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, _, err := Prepare(test.req, testTime)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %s", err, test.want)
			}
		})
	}
	if os.Geteuid() == 0 {
		return
	}
	if _, _, err := Prepare(Request{Single: SingleProcessTask("s", []string{"true"}), User: "root"}, testTime); err == nil || !strings.Contains(err.Error(), "switching users requires root") {
		t.Errorf("an ordinary user as root: %v", err)
	}
}
