package why

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/taskdir"
)

// storedReason stands for a sentence written by another version, whose wording is unknown.
const storedReason = "stored reason"

// finishedTask writes the directory of a task that finished after the records, and reads it.
func finishedTask(t *testing.T, taskFile string, result machine.TaskState, records []machine.Record) *taskdir.View {
	t.Helper()
	records = slices.Concat(records, []machine.Record{machine.Cleaning{Result: result, Reason: storedReason}, machine.Finalizing{},
		machine.Clearing{}, machine.Cleared{}, machine.Finished{State: result, Reason: storedReason}})
	return writeTask(t, taskFile, task.Launch{}, records)
}

// writeTask writes the directory of the task "shop" with records 8ms apart, and reads it.
func writeTask(t *testing.T, taskFile string, l task.Launch, records []machine.Record) *taskdir.View {
	t.Helper()
	f, err := file.Parse("shop.yaml", []byte(taskFile))
	if err != nil {
		t.Fatal(err)
	}
	bound, err := f.Bind(nil)
	if err != nil {
		t.Fatal(err)
	}
	l.ID, l.Task = "shop", bound.Entries[0].Task
	launch, err := l.Encode()
	if err != nil {
		t.Fatal(err)
	}
	dir := task.Dir(filepath.Join(t.TempDir(), "shop"))
	if err := os.Mkdir(string(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir.TaskJSON(), launch, 0o600); err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(dir.Journal(), journal.Options{Reserve: -1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	records = append([]machine.Record{machine.Created{ID: "shop", Name: "shop", Format: machine.JournalFormat}, machine.Attached{BootID: "boot"}}, records...)
	for i, r := range records {
		at := int64(i+1) * 8e6
		if err := j.Append(journal.Ordinary, machine.Encode(uint64(i+1), machine.Instant{Boot: at, Wall: at}, r)); err != nil {
			t.Fatal(err)
		}
	}
	v, err := taskdir.Read(dir)
	if err != nil || len(v.Problems) > 0 || v.Quarantine != nil {
		t.Fatalf("Read = %+v, %v", v, err)
	}
	return v
}

// run returns the records of the first run of a process, with others between its start and exit.
func run(process string, exit machine.Ended, others ...machine.Record) []machine.Record {
	exit.RunID = task.RunID{Process: process}
	records := []machine.Record{machine.Forking{RunID: exit.RunID}, machine.Started{RunID: exit.RunID, Pid: 100}}
	return append(append(records, others...), exit)
}

func TestExplainFinishedTask(t *testing.T) {
	const chain = "processes: [{name: migrate, cmdline: x}, {name: web, cmdline: x}]\nconstraints: [{order: [migrate, web]}]\n"
	locked := run("migrate", machine.Ended{State: machine.RunFailed, Exit: new(5), Tail: "shop.db is locked\n"})
	unhealthy := machine.Probed{
		CheckID: machine.CheckID{Process: "web", Check: "live"}, State: judge.State{Verdict: judge.Unhealthy, Failures: 3}, Why: "3 consecutive failures",
		Results: []machine.ProbeResult{{Outcome: judge.Fail, Phase: "connect", Reason: "connection refused"}},
	}
	for _, test := range []struct {
		name, taskFile, process string
		result                  machine.TaskState
		records                 []machine.Record
		want                    string
	}{
		{"exit status", chain, "", machine.Failed, locked, `
shop FAILED: migrate exited with status 5 after 8ms
  stderr:  shop.db is locked
  rule:    no retries left (max_failures: 1), so the task failed
  blocked: web was waiting for migrate
  logs:    dewar logs shop migrate
`},
		{"blocked process", chain, "web", machine.Failed, locked, `
shop FAILED: web was waiting for migrate to succeed
  also:   migrate exited with status 5 after 8ms
  stderr: shop.db is locked
  rule:   no retries left (max_failures: 1), so the task failed
  logs:   dewar logs shop migrate
`},
		{"deadlock", chain + "max_failures: 2", "", machine.Failed, run("migrate", machine.Ended{State: machine.RunFailed, Signal: 11, Core: true}), `
shop FAILED: migrate was killed by signal 11 (SEGV) after 8ms and dumped core
  rule:    no retries left (max_failures: 1) and no other process could start, so the task failed
  blocked: web was waiting for migrate
`},
		{"tolerated failure", "{max_failures: 2, processes: [{name: migrate, cmdline: x}]}", "", machine.Success, locked, `
shop SUCCESS: finished with tolerated failures
  rule:   the task's max_failures (2) was not reached
  also:   migrate exited with status 5 after 8ms
  stderr: shop.db is locked
  rule:   no retries left (max_failures: 1)
  logs:   dewar logs shop migrate
`},
		{"out of memory", "{oom: task, processes: [{name: web, cmdline: x, max_failures: 5}]}", "", machine.Failed,
			run("web", machine.Ended{State: machine.RunFailed, Signal: 9, OOM: &machine.OOM{Limit: machine.LevelTask, Bytes: 64 << 20, Kills: 1}}), `
shop FAILED: web ran out of memory after 8ms (task limit 64.0 MB)
  rule: an OOM kill fails the whole task (oom: task)
`},
		{"health check", "processes: [{name: web, cmdline: x, checks: [{name: live, tcp: {port: 80}}]}]", "", machine.Failed,
			run("web", machine.Ended{State: machine.RunKilled, Signal: 15}, unhealthy), `
shop FAILED: check web/live is unhealthy: connect: connection refused
  rule: 3 consecutive failures, so the task failed
  logs: dewar logs shop web
`},
		{"disk limit", chain, "", machine.Failed, []machine.Record{machine.DiskExceeded{Used: 2 << 20, Allowed: 1 << 20}}, `
shop FAILED: disk limit exceeded: sandbox and logs use 2.0 MB of 1.0 MB
  rule: exceeding resources.disk fails the task
`},
		{"no environment", chain, "", machine.Failed, []machine.Record{machine.Denied{Reason: storedReason}}, `
shop FAILED: stored reason
`},
		{"control characters", "processes: [{name: web, cmdline: x}]", "", machine.Failed,
			run("web", machine.Ended{State: machine.RunFailed, Exit: new(1), Reason: "a\nb", Tail: "one\n\x1b[2Jtwo\n"}), `
shop FAILED: web exited with status 1 after 8ms: a·b
  stderr: one
          two
  rule:   no retries left (max_failures: 1), so the task failed
  logs:   dewar logs shop web
`},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := Explain(finishedTask(t, test.taskFile, test.result, test.records), test.process, TaskOnly)
			if diff := cmp.Diff(strings.TrimPrefix(test.want, "\n"), got.String()); diff != "" {
				t.Errorf("explanation (-want +got):\n%s", diff)
			}
			if got.Report().Causes[0] != got.Cause {
				t.Errorf("Causes[0] = %q, want %q", got.Report().Causes[0], got.Cause)
			}
		})
	}
}
