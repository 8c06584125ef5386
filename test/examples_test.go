package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// fixture is a task root on which a test runs dewar.
type fixture struct {
	t    *testing.T
	root string
	env  []string
}

func newFixture(t *testing.T) *fixture {
	return &fixture{t: t, root: filepath.Join(t.TempDir(), "tasks"), env: os.Environ()}
}

// dewar runs a command and returns its stdout. It fails the test if the exit status is
// not want.
func (f *fixture) dewar(want int, verb string, args ...string) string {
	f.t.Helper()
	cmd := exec.Command(programs.Path(f.t, "dewar"), append([]string{verb, "--root", f.root}, args...)...)
	cmd.Env = f.env
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	start := time.Now()
	err := cmd.Run()
	if got := cmd.ProcessState.ExitCode(); got != want {
		f.t.Fatalf("dewar %s %s: %v after %v, want exit status %d\nstdout:\n%s\nstderr:\n%s",
			verb, strings.Join(args, " "), err, time.Since(start), want, out.String(), stderr.String())
	}
	return out.String()
}

// run runs an example until it finishes.
func (f *fixture) run(want int, task, example string, flags ...string) string {
	f.t.Helper()
	return f.dewar(want, "run", append(flags, "--task-id", task, filepath.Join("../examples", example))...)
}

// portFlags returns flags that assign reserved ports. Another test could take a port that dewar
// has chosen before the task binds it.
func portFlags(t *testing.T, names ...string) (flags []string) {
	for _, name := range names {
		flags = append(flags, "--port", name+"="+strconv.Itoa(ports.Port(t)))
	}
	return flags
}

// read returns the content of a file in a task's sandbox.
func (f *fixture) read(task, name string) string {
	f.t.Helper()
	content, err := os.ReadFile(f.sandbox(task, name))
	if err != nil {
		f.t.Fatal(err)
	}
	return string(content)
}

func (f *fixture) sandbox(task, name string) string {
	return filepath.Join(f.root, task, "sandbox", name)
}

// checkEqual fails the test if two texts differ.
func checkEqual(t *testing.T, what, want, got string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func checkContains(t *testing.T, what, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%s", what, part, text)
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func TestExamplesAreValid(t *testing.T) {
	files, err := filepath.Glob("../examples/*.yaml")
	if err != nil || len(files) < 5 {
		t.Fatalf("examples: %v, %v", files, err)
	}
	f := newFixture(t)
	f.dewar(0, "validate", files...)
}

func TestHello(t *testing.T) {
	f := newFixture(t)
	f.run(0, "h", "hello.yaml")
	checkEqual(t, "greeting", "Hello from run 0 of greet in task h\n", f.read("h", ".logs/greet/0/stdout"))
	checkEqual(t, "count", "1\n2\n3\n", f.dewar(0, "tail", "h", "count"))
	f.run(5, "h", "hello.yaml") // it has already finished
}

func TestWebstack(t *testing.T) {
	needs.Program(t, "perl")
	needs.Program(t, "redis-server")
	f := newFixture(t)
	http, redis := strconv.Itoa(ports.Port(t)), strconv.Itoa(ports.Port(t))
	f.run(0, "w", "webstack.yaml", "--port", "http="+http, "--port", "redis="+redis)
	checkContains(t, "the migration", f.read("w", ".logs/migrate/0/stdout"), "migration 3 done")
	checkContains(t, "redis", f.read("w", ".logs/redis/0/stdout"), "Ready to accept connections")
	checkVisit(t, f, "w", http)
	for _, port := range []string{http, redis} {
		l, err := net.Listen("tcp", "127.0.0.1:"+port)
		if err != nil {
			t.Errorf("the port is still in use after the task has finished: %v", err)
			continue
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestWebstackWithoutRedis runs the stack on a host without redis-server and python3.
func TestWebstackWithoutRedis(t *testing.T) {
	path := t.TempDir()
	for _, name := range []string{"bash", "sh", "perl", "tar", "gzip", "grep", "sed", "sleep", "tail"} {
		if err := os.Symlink(needs.Program(t, "/usr/bin/"+name, "/bin/"+name), filepath.Join(path, name)); err != nil {
			t.Fatal(err)
		}
	}
	f := newFixture(t)
	f.env = append(f.env, "PATH="+path)
	http := strconv.Itoa(ports.Port(t))
	f.run(0, "w", "webstack.yaml", append(portFlags(t, "redis"), "--preserve-env", "--port", "http="+http)...)
	checkContains(t, "the stand-in", f.read("w", ".logs/redis/0/stderr"), "redis-server is not installed")
	checkVisit(t, f, "w", http)
}

func checkVisit(t *testing.T, f *fixture, task, port string) {
	t.Helper()
	checkContains(t, "the visit", f.read(task, ".logs/visit/0/stdout"),
		"http://127.0.0.1:"+port+"/ sells flask, stopper, cup and has counted")
	checkContains(t, "the finalizer", f.read(task, ".logs/save-logs/0/stdout"), "log files saved in logs.tar.gz")
	if !exists(f.sandbox(task, "logs.tar.gz")) {
		t.Error("logs.tar.gz is not in the sandbox")
	}
}

// TestHealth runs the example for checks. load starts when the shop is healthy, stops when the
// shop is not ready, and starts again, without counting a failure.
func TestHealth(t *testing.T) {
	needs.Program(t, "python3")
	f := newFixture(t)
	f.run(0, "c", "health.yaml", portFlags(t, "store", "shop")...)
	checkEqual(t, "the runs of load", "run 0\nrun 1\n", f.read("c", "load.runs"))
	checkContains(t, "maintenance", f.read("c", ".logs/maintenance/0/stdout"), "the load was stopped, and has come back: run 0 run 1")
	checkEqual(t, "pre_stop of the shop", "shop is leaving\n", f.read("c", "farewell"))
	var inspected struct {
		Status struct {
			Processes []struct {
				Name     string
				Failures int
			}
		}
	}
	if err := json.Unmarshal([]byte(f.dewar(0, "inspect", "--json", "c")), &inspected); err != nil {
		t.Fatal(err)
	}
	for _, p := range inspected.Status.Processes {
		if p.Failures != 0 {
			t.Errorf("process %s: got %d failures, want 0", p.Name, p.Failures)
		}
	}
	if len(inspected.Status.Processes) != 4 {
		t.Errorf("got %d processes, want 4", len(inspected.Status.Processes))
	}
}

func TestMapReduce(t *testing.T) {
	needs.AnyUser(t)
	written, err := exec.Command("bash", "../examples/mapreduce.sh").Output()
	if err != nil {
		t.Fatalf("mapreduce.sh: %v", err)
	}
	file, err := os.ReadFile("../examples/mapreduce.yaml")
	if err != nil {
		t.Fatal(err)
	}
	checkEqual(t, "mapreduce.yaml against the output of mapreduce.sh", string(written), string(file))

	f := newFixture(t)
	f.run(0, "m", "mapreduce.yaml")
	var digits [10]int
	for n := 1; n <= 90_000; n++ {
		for rest := n; rest > 0; rest /= 10 {
			digits[rest%10]++
		}
	}
	var want strings.Builder
	for d, n := range digits {
		fmt.Fprintln(&want, d, n)
	}
	checkEqual(t, "result", want.String(), f.read("m", "result"))
	mappers, err := filepath.Glob(f.sandbox("m", ".logs/map-*/0/stdout"))
	if err != nil || len(mappers) != 180 {
		t.Errorf("%d mappers have logs (%v), want 180", len(mappers), err)
	}
}

func TestFlaky(t *testing.T) {
	f := newFixture(t)
	f.run(0, "f", "flaky.yaml")
	checkEqual(t, "report", "got it at try 2\n", f.read("f", ".logs/report/0/stdout"))
	for run, want := range []string{"try 0: the server is not there yet\n", "try 1: the server is not there yet\n", ""} {
		checkEqual(t, "stderr", want, f.read("f", fmt.Sprintf(".logs/fetch/%d/stderr", run)))
	}
	checkContains(t, "why", f.dewar(0, "why", "f", "decorate"), "decorate exited with status 1", "no colours here")
}

func TestDaemon(t *testing.T) {
	f := newFixture(t)
	f.run(0, "d", "daemon.yaml", "--detach")
	wait.Until(t, "the daemon's third run", func() bool { return exists(f.sandbox("d", ".logs/beat/2/stdout")) })
	wait.Until(t, "the server to handle signals", func() bool {
		return exists(f.sandbox("d", ".logs/server/0/stdout")) && f.read("d", ".logs/server/0/stdout") != ""
	})
	f.dewar(0, "restart", "d", "server")
	wait.Until(t, "the server to restart", func() bool {
		return exists(f.sandbox("d", ".logs/server/1/stdout")) && f.read("d", ".logs/server/1/stdout") != ""
	})
	checkContains(t, "the server that was asked to stop", f.read("d", ".logs/server/0/stdout"), "finishing what I was doing\nbye\n")
	if n := len(taskProcesses(t, "d", f.root)); n == 0 {
		t.Error("no process has DEWAR_TASK_ID, so the leak check would prove nothing")
	}
	f.dewar(0, "kill", "d")
	f.dewar(3, "wait", "d")
	checkContains(t, "the finalizer", f.read("d", "last-words"), "beats")
	if leaked := taskProcesses(t, "d", f.root); len(leaked) != 0 {
		t.Errorf("leaked processes: %v", leaked)
	}
}

// taskProcesses returns the processes that belong to a task, by their environment.
func taskProcesses(t *testing.T, task, root string) []string {
	t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, file := range all {
		content, err := os.ReadFile(file)
		if err != nil {
			continue // it belongs to another user or has exited
		}
		environ := "\x00" + string(content)
		if strings.Contains(environ, "\x00DEWAR_TASK_ID="+task+"\x00") && strings.Contains(environ, "\x00HOME="+filepath.Join(root, task)) {
			found = append(found, filepath.Base(filepath.Dir(file)))
		}
	}
	return found
}
