package chaos

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// limitCase is a limit that a process reaches while there is no supervisor.
type limitCase struct {
	name                            string
	controller                      string
	processResources, taskResources map[string]any // resources of the process, and of the task
	cmdline                         string         // runs once the process is released
	level                           machine.Level  // for an OOM: whose memory limit was reached
	stderr                          string         // the expected error output
	signal                          int            // the signal that kills the process
}

const (
	memoryLimit = 32 << 20
	exhaustPids = `exec sh -c 'n=0; while [ $n -lt 60 ]; do sleep 1000 & n=$((n+1)); done'` // bash would retry for a long time
)

var limitCases = []limitCase{
	{name: "pids of the process", controller: "pids", processResources: map[string]any{"pids": 20}, cmdline: exhaustPids, stderr: "fork"},
	{name: "pids of the task", controller: "pids", taskResources: map[string]any{"pids": 20}, cmdline: exhaustPids, stderr: "fork"},
	{name: "memory of the process", controller: "memory", processResources: map[string]any{"ram": memoryLimit}, cmdline: load.ShellMemoryHog, level: machine.LevelProcess, signal: 9},
	{name: "memory of the task", controller: "memory", taskResources: map[string]any{"ram": memoryLimit}, cmdline: load.ShellMemoryHog, level: machine.LevelTask, signal: 9},
}

// TestLimitsWithoutSupervisor lets processes reach their limits while there is no
// supervisor. The kernel still enforces them, and the next supervisor reports what
// happened.
func TestLimitsWithoutSupervisor(t *testing.T) {
	needs.FullCheckIn(t, "v2")
	needs.AnyUser(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	for _, l := range limitCases {
		t.Run(l.name, func(t *testing.T) {
			requireCgroups(t, l.controller)
			l.run(t)
		})
	}
}

func (l limitCase) run(t *testing.T) {
	f := newFixture(t, programs.Dir(t), "DEWAR_BRAIN_RETRY=3600s")
	t.Cleanup(func() {
		if t.Failed() {
			f.logDiagnostics()
		}
	})
	f.startLimited(l)
	run := task.RunID{Process: "p"}
	wait.UntilWithin(t, waitTimeout, "the run to start", func() bool {
		s, err := client.ReadStatus(f.dir(), run)
		return err == nil && s.State == protocol.Running
	})
	if !kill(f.supervisorPID()) {
		t.Fatal("no supervisor to kill")
	}
	wait.UntilWithin(t, waitTimeout, "the supervisor to exit", func() bool { return f.supervisorPID() == 0 })
	f.releaseFIFO()
	var end protocol.Status
	wait.UntilWithin(t, waitTimeout, "the run to exit", func() (ended bool) {
		var err error
		end, err = client.ReadStatus(f.dir(), run)
		return err == nil && end.State == protocol.Ended
	})
	if f.supervisorPID() != 0 {
		t.Fatal("a supervisor was started")
	}
	if l.signal != 0 && end.Signal != l.signal || !strings.Contains(end.Tail, l.stderr) {
		t.Errorf("without a supervisor: got exit status %d, signal %d, output %q", end.Exit, end.Signal, end.Tail)
	}
	f.startSupervisor()
	if code, out := f.dewar("wait", f.id); code != 1 {
		t.Errorf("dewar wait: exit status %d: %s", code, out)
	}
	l.checkReported(f)
	f.checkNoLeaks()
}

// startLimited starts the task, whose process waits until it is released.
func (f *fixture) startLimited(l limitCase) {
	f.t.Helper()
	type o = map[string]any
	p := o{"name": "p", "cmdline": fmt.Sprintf("read go < %s; %s", f.fifo(), l.cmdline)}
	spec := o{"name": "limits", "processes": []o{p}}
	if l.processResources != nil {
		p["resources"] = l.processResources
	}
	if l.taskResources != nil {
		spec["resources"] = l.taskResources
	}
	data, err := json.Marshal(spec)
	if err := errors.Join(err, syscall.Mkfifo(f.fifo(), 0o666)); err != nil {
		f.t.Fatal(err)
	}
	f.run(data)
}

// startSupervisor starts a supervisor directly, because the shim's next attempt is an hour
// away. It exits with the task.
func (f *fixture) startSupervisor() {
	f.t.Helper()
	cmd := exec.Command(filepath.Join(f.bin, "dewar-executor"), string(f.dir()))
	cmd.Env = f.env
	var output bytes.Buffer
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		if f.t.Failed() {
			kill(cmd.Process.Pid)
		}
		if err := cmd.Wait(); err != nil {
			f.t.Errorf("second supervisor: %v: %s", err, output.String())
		}
	})
}

// checkReported checks that the run's exit record names the limit.
func (l limitCase) checkReported(f *fixture) {
	f.t.Helper()
	for _, e := range f.journal() {
		if e.Type != "ended" {
			continue
		}
		if e.State != "FAILED" || e.Signal != l.signal {
			f.t.Errorf("the run is %s, with signal %d", e.State, e.Signal)
		}
		if l.level == "" {
			return
		}
		if e.OOM == nil || e.OOM.Limit != l.level || e.OOM.Bytes != memoryLimit || e.OOM.Kills < 1 {
			f.t.Errorf("got OOM %+v, want the %s limit of %d bytes", e.OOM, l.level, memoryLimit)
		}
		if code, out := f.dewar("why", f.id); code != 0 || !strings.Contains(out, "memory") {
			f.t.Errorf("dewar why: exit status %d, output does not mention memory: %s", code, out)
		}
		return
	}
	f.t.Error("the journal has no exit record")
}
