package launch

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func resolveNothing(*task.Launch) error { return nil }

func mustPrepare(t *testing.T, req Request) task.Launch {
	t.Helper()
	l, _, err := Prepare(req, testTime)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// checkDiff fails unless the diff contains want or, if want is empty, is empty.
func checkDiff(t *testing.T, compare func(Request, task.Launch, Resolver) (*Comparison, error), req Request, l task.Launch, want string) {
	t.Helper()
	c, err := compare(req, l, resolveNothing)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(c.Lines(), "\n"); (want == "") != (got == "") || !strings.Contains(got, want) {
		t.Errorf("got diff %q, want %q", got, want)
	}
}

func TestCompare(t *testing.T) {
	const text = `name: t
values: {x: "0"}
processes:
  - name: p
    cmdline: echo {{ports.http}} {{x}}
    env: {ADMIN: "{{ports.admin}}"}
    check: {tcp: {port: admin}}`
	newRequest := func() Request {
		return Request{File: parse(t, text), Bindings: map[string]string{"x": "1"}, Ports: map[string]int{"admin": 81}}
	}
	l := mustPrepare(t, newRequest())
	edit := func(old, replacement string) func(*Request) {
		return func(r *Request) { r.File = parse(t, strings.Replace(text, old, replacement, 1)) }
	}
	for _, test := range []struct {
		name           string
		change         func(*Request)
		attach, deploy string // substring of the diff; empty for no diff
	}{
		{"the same", func(*Request) {}, "", ""},
		{"another binding", func(r *Request) { r.Bindings["x"] = "2" }, "processes[p].cmdline", "processes[p].cmdline"},
		{"a dropped binding", func(r *Request) { r.Bindings = nil }, "processes[p].cmdline", "processes[p].cmdline"},
		{"a port that was free", func(r *Request) { r.Ports["http"] = 1 }, "processes[p].cmdline", "--port http"},
		{"the number of a free port", func(r *Request) { r.Ports["http"] = l.Ports["http"] }, "", ""},
		{"another port", func(r *Request) { r.Ports["admin"] = 82 }, "--port admin: 81 → 82", "--port admin: 81 → 82"},
		{"a dropped port", func(r *Request) { r.Ports = nil }, "", "--port admin: 81 → nothing"},
		{"a new free port", edit("echo", "echo {{ports.other}}"), "processes[p].cmdline", "processes[p].cmdline"},
		{"the default umask", edit("name: t", "name: t\numask: 022"), "", ""},
		{"a password", edit("echo", "psql pg://u:pw@db"), "pg://xxxxx@db", "pg://xxxxx@db"},
		{"the same user", func(r *Request) { r.User = l.User }, "", ""},
		{"--sync", func(r *Request) { r.Sync = true }, "", "--sync: false → true"},
		{"--isolation", func(r *Request) { r.Isolation = IsolationNone }, "", "--isolation: auto → none"},
		{"--preserve-env", func(r *Request) { r.BaseEnv = map[string]string{"A": "b"} }, "", "--preserve-env: false → true"},
	} {
		t.Run(test.name, func(t *testing.T) {
			req := newRequest()
			test.change(&req)
			checkDiff(t, Compare, req, l, test.attach)
			checkDiff(t, CompareDeployment, req, l, test.deploy)
		})
	}

	req := newRequest()
	other := l
	other.User = "other"
	checkDiff(t, Compare, req, other, "")
	checkDiff(t, CompareDeployment, req, other, "user: other → "+l.User)
	req.User = l.User
	checkDiff(t, Compare, req, other, "user: other → "+l.User)
	req.User = "nobody-knows-me"
	if _, err := Compare(req, l, resolveNothing); err == nil {
		t.Error("Compare accepted an unknown user")
	}
}

// A task of 0.15 lacks the new defaults. It is still what its file describes, but a deployment
// applies them.
func TestCompareNewDefaults(t *testing.T) {
	const text = "name: t\nprocesses: [{name: p, cmdline: serve, check: {http: {port: 80}}}]"
	req := Request{File: parse(t, text)}
	l := mustPrepare(t, req)
	checkDiff(t, Compare, req, l, "")
	checkDiff(t, CompareDeployment, req, l, "")

	l.Task.Behaviors = nil
	l.Private = false
	checkDiff(t, Compare, req, l, "")
	checkDiff(t, Compare, Request{File: parse(t, strings.Replace(text, "80", "81", 1))}, l, "port")
	checkDiff(t, CompareDeployment, req, l, `behaviors: nothing → ["follow_redirects"] (new default)`)
	checkDiff(t, CompareDeployment, req, l, "private: false → true (new default)")
}

// 0.15 has not stored which variables are from an env_file.
func TestCompareHidesVariablesOfUnknownOrigin(t *testing.T) {
	const text = "name: t\nenv: {A: secret}\nprocesses: [{name: p, cmdline: serve}]"
	l := mustPrepare(t, Request{File: parse(t, text)})
	l.EnvFileNames = nil
	checkDiff(t, Compare, Request{File: parse(t, strings.Replace(text, "secret", "public", 1))}, l, `env.A: "xxxxx" → `)
}

func TestCompareImages(t *testing.T) {
	req := Request{File: parse(t, "name: t\nimage: app\nprocesses: [{name: p, cmdline: serve}]")}
	resolveTo := func(id string) Resolver {
		pull := func(string) (task.Image, error) { return task.Image{Path: "/images/" + id + ".json", Cwd: "/app"}, nil }
		return func(l *task.Launch) error { return ResolveImages(l, req, pull) }
	}
	l := mustPrepare(t, req)
	if err := resolveTo("aaa")(&l); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]string{"aaa": "", "bbb": "image app: aaa → bbb"} {
		c, err := CompareDeployment(req, l, resolveTo(id))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(append(c.Lines(), c.Unverifiable...), "\n"); got != want {
			t.Errorf("with the image %s: got %q, want %q", id, got, want)
		}
	}
}
