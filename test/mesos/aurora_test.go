package mesos

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const thermosScript = "../../packaging/files/agent/usr/share/dewar/dewar-thermos"

// assignedTask returns instance 7 of a job in Thrift's binary encoding. It is encoded by hand,
// so that it cannot share a bug with the decoder. Field 99 does not exist in any Aurora.
func assignedTask(id, job string, port int) []byte {
	number := func(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
	text := func(field byte, s string) string { return string([]byte{11, 0, field}) + number(len(s)) + s }
	group := func(field byte, fields string) string { return string([]byte{12, 0, field}) + fields + "\x00" }
	config := group(99, text(1, "new")) + group(28, text(1, "no-such-user")+text(2, "prod")+text(3, "web")) +
		group(25, text(1, "AuroraExecutor")+text(2, job)) + group(29, group(1, ""))
	ports := "\x0d\x00\x05\x0b\x08" + number(1) + number(4) + "http" + number(port)
	return []byte(text(1, id) + text(99, "new") + group(4, config) + ports + "\x08\x00\x06" + number(7) + "\x00")
}

// auroraTask returns a TaskInfo like those of Aurora's scheduler: the agent fetches the
// executor and other files, and a shell starts it.
func (f *fixture) auroraTask(id, flags string, data []byte, files ...string) mesos.TaskInfo {
	info := f.task(id)
	info.Data, info.Executor = data, f.executor("thermos-"+id)
	info.Executor.Resources = []mesos.Resource{scalar("cpus", 0.25), scalar("mem", 128)}
	c := info.Executor.Command
	c.Shell, c.Arguments, c.Value = nil, nil, new("${MESOS_SANDBOX=.}/dewar-thermos "+flags)
	libexec := filepath.Dir(programs.Path(f.t, "dewar-shim"))
	c.Environment = &mesos.Environment{Variables: []mesos.Environment_Variable{{Name: "DEWAR_LIBEXEC", Value: &libexec}}}
	for _, file := range append(files, thermosScript) {
		path, err := filepath.Abs(file)
		if err != nil {
			f.t.Fatal(err)
		}
		c.URIs = append(c.URIs, mesos.CommandInfo_URI{Value: path, Executable: new(true)})
	}
	return info
}

func writeScript(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// An Aurora service starts below a shell, is health-checked, outlives its supervisor, and gets
// its lifecycle request before it is killed.
func TestUnderAurora(t *testing.T) {
	needs.Time(t)
	f := newFixture(t)
	var checked, called atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		checked.CompareAndSwap(false, r.URL.Path == "/health")
		called.CompareAndSwap(false, r.URL.Path == "/quitquitquit")
		_, _ = io.WriteString(out, "ok")
	}))
	defer server.Close()
	port := server.Listener.Addr().(*net.TCPAddr).Port
	job := fmt.Sprintf(`{"cluster": "eu1", "enable_hooks": false, "announce": {"primary_port": "http", "portmap": {"health": "http", "web": "80"}},
		"lifecycle": {"http": {"graceful_shutdown_wait_secs": 0, "shutdown_wait_secs": 0}}, "health_check_config": {"timeout_secs": 9.0},
		"task": {"name": "web", "finalization_wait": 5, "resources": {"cpu": 0.1, "ram": 67108864, "disk": 67108864, "gpu": 0},
		"constraints": [{"order": ["fetch", "serve"]}], "processes": [{"name": "serve", "cmdline": %q, "min_duration": 5},
		{"name": "fetch", "cmdline": "../say {{mesos.instance}} {{thermos.task_id}} {{thermos.ports[health]}} {{thermos.ports[web]}}"}]}}`,
		f.recordRun("web", "serve")+"exec sleep 1000")
	const flags = "--nosetuid --preserve_env --stop_timeout_in_secs=90 --runner-logger-mode rotate --runner-logger-destination=file --runner-rotate-log-size-mb=3 " +
		"--runner-rotate-log-backups 2 --mesos-containerizer-path /none --no-create-user --sandbox-mount-point=/none --nosetuid-health-checks; exit $?"
	f.launch(f.auroraTask("web", flags, assignedTask("web", job, port), writeScript(t, t.TempDir(), "say", `echo "$@"`), writeScript(t, t.TempDir(), "task.json", "")))
	f.waitForState("web", mesos.TASK_RUNNING, time.Minute)
	f.waitForRun("web", "serve")
	if !checked.Load() || len(f.processesNamed("sh")) == 0 {
		t.Errorf("after TASK_RUNNING: checked %t, shells %v; want true and a shell", checked.Load(), f.processesNamed("sh"))
	}
	read := func(name string) string {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cwd/%s", f.shims()[0], name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	fetcherLines := regexp.MustCompile(`(?m)^[IW]\d+ .*\n`) // of a real Mesos
	if got, want := read("sandbox/.logs/fetch/0/stdout")+fetcherLines.ReplaceAllString(read("stderr"), ""), fmt.Sprintf("7 web %d 80\n", port); got != want {
		t.Errorf("output of task and executor: got %q, want %q", got, want)
	}
	l, err := task.ReadLaunch([]byte(read("task.json")))
	if err != nil {
		t.Fatalf("ReadLaunch: %v\n%s", err, read("task.json"))
	}
	if got, want := l.Job.String(), "eu1/no-such-user/prod/web"; got != want {
		t.Errorf("Job = %q, want %q", got, want)
	}
	if l.Task.NoNewPrivs {
		t.Error("Task.NoNewPrivs = true, want false")
	}
	if l.Task.Resources.RAM != 160<<20 {
		t.Errorf("RAM = %v, want 160MB", l.Task.Resources.RAM)
	}
	wantRotate := task.Rotate{LogSize: 3 << 20, Backups: 2}
	if got := l.Task.Processes[0].Logger.Rotate; got != wantRotate {
		t.Errorf("log rotation = %+v, want %+v", got, wantRotate)
	}

	if err := syscall.Kill(f.supervisors()[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the lifecycle request", func() bool {
		f.kill("web", -1) // an agent drops it while the executor is disconnected, and Aurora repeats it
		return wait.Poll(200*time.Millisecond, called.Load)
	})
	f.waitForState("web", mesos.TASK_KILLED, time.Minute)
	want := []mesos.TaskState{mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED}
	if got := slices.Compact(f.states("web")); !slices.Equal(got, want) || !called.Load() || len(f.ledger("web", "serve")) != 1 {
		t.Errorf("got states %v, lifecycle request %t, runs %v", got, called.Load(), f.ledger("web", "serve"))
	}
}

func TestTerminalStatesUnderAurora(t *testing.T) {
	needs.Time(t)
	f := newFixture(t)
	valid := assignedTask("t", `{"task": {"processes": [{"name": "p", "cmdline": "true"}]}}`, 1)
	f.launch(f.auroraTask("good", "--nosetuid", valid))
	f.waitForState("good", mesos.TASK_FINISHED, time.Minute)
	bad := map[string][]byte{"AssignedTask": valid[:len(valid)/2], "executorConfig.data": assignedTask("t", "no JSON", 1)}
	if os.Geteuid() == 0 {
		bad["no-such-user"] = valid // the role is the user
	}
	for word, data := range bad {
		id := fmt.Sprint("bad", len(data))
		f.launch(f.auroraTask(id, "", data))
		if s := f.waitForState(id, mesos.TASK_FAILED, time.Minute); !strings.Contains(s.GetMessage(), word) {
			t.Errorf("the message lacks %q: %s", word, s.GetMessage())
			f.logExecutors()
		}
	}
}

func TestScriptChoosesExecutor(t *testing.T) {
	script, err := os.ReadFile(thermosScript)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	path := writeScript(t, dir, "dewar-thermos", string(script))
	check := func(want string) {
		t.Helper()
		cmd := exec.Command("/bin/sh", path, "--flag", "a b")
		cmd.Env = []string{"DEWAR_LIBEXEC=" + dir}
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%q, %v; want %q", out, err, want)
		}
	}
	writeScript(t, dir, "thermos_executor.pex", `echo "Thermos $2"`)
	check("Thermos a b")
	writeScript(t, dir, "dewar-shim", `echo "Dewar $4"`)
	writeScript(t, dir, "dewar-executor", "")
	check("Dewar a b")
	if err := os.Mkdir(filepath.Join(dir, "taskfs"), 0o755); err != nil {
		t.Fatal(err)
	}
	check("Thermos a b")
}
