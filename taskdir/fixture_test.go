package taskdir

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// holdLocksEnv makes the test binary lock the files in this colon-separated variable until its
// stdin is closed.
const holdLocksEnv = "DEWAR_TEST_HOLD_LOCKS"

func TestMain(m *testing.M) {
	if paths := os.Getenv(holdLocksEnv); paths != "" {
		for path := range strings.SplitSeq(paths, ":") {
			if _, err := filelock.Lock(path); err != nil {
				fmt.Println(err)
				os.Exit(1)
			}
		}
		fmt.Println("held")
		_, err := io.Copy(io.Discard, os.Stdin)
		if err != nil {
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// holdLocks starts a process that holds locks until release is called.
func holdLocks(t testing.TB, paths ...string) (pid int, release func()) {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(exe)
	cmd.Env = append(os.Environ(), holdLocksEnv+"="+strings.Join(paths, ":"))
	stdin, stdinErr := cmd.StdinPipe()
	stdout, stdoutErr := cmd.StdoutPipe()
	if stdinErr != nil || stdoutErr != nil {
		t.Fatalf("got %v, %v; want no errors", stdinErr, stdoutErr)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if line != "held\n" {
		t.Fatalf("lock holder printed %q, %v", line, err)
	}
	done := false
	release = func() {
		if done {
			return
		}
		done = true
		if err := cmd.Process.Kill(); err != nil {
			t.Error(err)
		}
		stdin.Close()
		cmd.Wait()
	}
	t.Cleanup(release)
	return cmd.Process.Pid, release
}

// testTask is a task directory that the test writes as a supervisor would.
type testTask struct {
	t       testing.TB
	dir     task.Dir
	launch  task.Launch
	journal *journal.Journal
	machine *machine.Machine
	now     int64
}

// newTestTask creates a task directory with the given processes under root.
func newTestTask(t testing.TB, root, id string, processes ...task.Process) *testTask {
	t.Helper()
	for i := range processes {
		p := &processes[i]
		defaults := task.DefaultProcess()
		defaults.Name, defaults.Cmdline, defaults.MaxFailures = p.Name, "true", max(p.MaxFailures, 1)
		defaults.Daemon, defaults.Final, defaults.MinDuration = p.Daemon, p.Final, 0
		if p.Logger.Destination != "" {
			defaults.Logger.Destination = p.Logger.Destination
		}
		*p = defaults
	}
	w := &testTask{t: t, dir: task.Dir(filepath.Join(root, id)), now: 1_000_000_000}
	w.launch = task.Launch{Version: 1, ID: id, Task: task.Task{Name: "some", Processes: processes, MaxFailures: 1}, Owner: "me", User: "me"}
	w.machine = machine.New(w.launch.Task)
	if err := os.MkdirAll(string(w.dir), 0o711); err != nil {
		t.Fatal(err)
	}
	data, err := w.launch.Encode()
	if err != nil {
		t.Fatal(err)
	}
	w.writeFile(w.dir.TaskJSON(), data)
	return w
}

// begin opens the journal and records that a supervisor took over the task in this boot.
func (tt *testTask) begin() *testTask {
	tt.t.Helper()
	boot, err := proc.BootID()
	if err != nil {
		tt.t.Fatal(err)
	}
	tt.open()
	tt.record(machine.Created{ID: tt.launch.ID, Name: "some", Format: 1}, machine.Attached{Pid: 1, Version: "test", BootID: boot})
	return tt
}

func (tt *testTask) open() {
	tt.t.Helper()
	j, err := journal.Open(tt.dir.Journal(), journal.Options{Reserve: -1}, nil)
	if err != nil {
		tt.t.Fatal(err)
	}
	tt.journal = j
	tt.t.Cleanup(func() { j.Close() })
}

// record writes records and folds them.
func (tt *testTask) record(records ...machine.Record) {
	tt.t.Helper()
	for _, r := range records {
		tt.now += 1_000_000
		at := machine.Instant{Boot: tt.now, Wall: tt.now}
		payload := machine.Encode(tt.machine.Seq()+1, at, r)
		if err := tt.journal.Append(journal.Ordinary, payload); err != nil {
			tt.t.Fatal(err)
		}
		if err := tt.machine.Apply(at, r); err != nil {
			tt.t.Fatal(err)
		}
	}
}

// compact replaces the journal by a snapshot.
func (tt *testTask) compact() {
	tt.t.Helper()
	records, err := tt.machine.Snapshot()
	if err != nil {
		tt.t.Fatal(err)
	}
	var payloads [][]byte
	for _, r := range records {
		payloads = append(payloads, machine.Encode(tt.machine.Seq(), machine.Instant{Boot: tt.now, Wall: tt.now}, r))
	}
	if err := tt.journal.Compact(payloads...); err != nil {
		tt.t.Fatal(err)
	}
}

func runID(process string, n int) task.RunID { return task.RunID{Process: process, Run: n} }

// start records that a run was started.
func (tt *testTask) start(id task.RunID) {
	tt.t.Helper()
	tt.record(machine.Forking{RunID: id}, machine.Started{RunID: id, Pid: 4711})
}

// end records that a run has ended with an exit status.
func (tt *testTask) end(id task.RunID, exit int) {
	tt.t.Helper()
	state := machine.RunSuccess
	if exit != 0 {
		state = machine.RunFailed
	}
	tt.record(machine.Ended{RunID: id, State: state, Exit: &exit, At: machine.Instant{Boot: tt.now, Wall: tt.now}})
}

// finish records the machine's decisions until the task has finished.
func (tt *testTask) finish() {
	tt.t.Helper()
	for !tt.machine.TaskState.IsTerminal() {
		decisions := tt.machine.Decide(machine.Instant{Boot: tt.now, Wall: tt.now})
		if len(decisions) == 0 {
			tt.t.Fatalf("the task is stuck: %s", tt.state())
		}
		for _, d := range decisions {
			tt.record(d.Record)
			if _, clear := d.Action.(machine.Clear); clear {
				tt.record(machine.Cleared{})
			}
		}
	}
}

func (tt *testTask) state() string {
	s, err := json.Marshal(tt.machine.State())
	if err != nil {
		tt.t.Fatal(err)
	}
	return string(s)
}

func (tt *testTask) writeFile(path string, content []byte) {
	tt.t.Helper()
	if err := os.WriteFile(path, content, 0o640); err != nil {
		tt.t.Fatal(err)
	}
}

// appendLog appends to a run's log, as its process would.
func (tt *testTask) appendLog(id task.RunID, name, text string) {
	tt.t.Helper()
	if err := os.MkdirAll(tt.dir.Logs(id), 0o755); err != nil {
		tt.t.Fatal(err)
	}
	log, err := os.OpenFile(filepath.Join(tt.dir.Logs(id), name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		tt.t.Fatal(err)
	}
	defer log.Close()
	if _, err := log.WriteString(text); err != nil {
		tt.t.Fatal(err)
	}
}

func mustRead(t testing.TB, dir task.Dir) *View {
	t.Helper()
	v, err := Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func checkContains(t testing.TB, desc, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("%s: %q does not contain %q", desc, text, p)
		}
	}
}

// runWithEnv runs a program with an additional environment variable and returns its output.
func runWithEnv(t testing.TB, exe, variable string) string {
	t.Helper()
	cmd := exec.Command(exe)
	cmd.Env = append(os.Environ(), variable)
	out, err := cmd.CombinedOutput()
	if len(out) == 0 {
		t.Fatal(err)
	}
	return string(out)
}
