package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
)

// taskFile, process, check and constraint describe a task file with the fields that the
// bench needs.
type (
	taskFile struct {
		Name           string            `json:"name"`
		Processes      []process         `json:"processes"`
		Isolation      map[string]string `json:"isolation,omitempty"`
		Constraints    []constraint      `json:"constraints,omitempty"`
		MaxConcurrency int               `json:"max_concurrency,omitempty"`
	}
	process struct {
		Name    string   `json:"name"`
		Cmdline string   `json:"cmdline,omitempty"`
		Argv    []string `json:"argv,omitempty"`
		Checks  []check  `json:"checks,omitempty"`
	}
	check struct {
		Name     string            `json:"name"`
		HTTP     map[string]string `json:"http"`
		Interval string            `json:"interval"`
		Timeout  string            `json:"timeout"`
		Action   string            `json:"action"`
	}
	constraint struct {
		Order []string `json:"order"`
	}
)

// dewarRow is the row for Dewar as a whole.
const dewarRow = "dewar"

// runningTask is one task that Dewar runs.
type runningTask struct {
	b    *bench
	root string
	file string
}

const taskID = "t"

func (b *bench) newRun(g taskFile) (*runningTask, error) {
	root, err := b.dir()
	if err != nil {
		return nil, err
	}
	content, err := json.Marshal(g)
	if err != nil {
		return nil, err
	}
	r := &runningTask{b: b, root: root, file: filepath.Join(root, "task.json")}
	r.root = filepath.Join(root, "tasks")
	return r, os.WriteFile(r.file, content, 0o644)
}

func (t *runningTask) dir() task.Dir { return task.Dir(filepath.Join(t.root, taskID)) }

// command returns a command that runs the task and waits for it to finish.
func (t *runningTask) command(flags ...string) *exec.Cmd {
	args := append([]string{"run", "--root", t.root, "--task-id", taskID}, flags...)
	return t.b.dewar(append(args, t.file)...)
}

func (b *bench) dewar(args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(b.bin, "dewar"), args...)
	cmd.Env = append(os.Environ(), b.markerEnv)
	return cmd
}

// startSleepers starts a task with n sleeping processes and waits until all are running.
func (b *bench) startSleepers(n int) (*runningTask, error) {
	startedDir, err := b.dir()
	if err != nil {
		return nil, err
	}
	g := taskFile{Name: "sleepers"}
	for i := range n {
		g.Processes = append(g.Processes, process{
			Name:    fmt.Sprintf("p%d", i),
			Cmdline: fmt.Sprintf(": >%s/%d; exec sleep 3600", startedDir, i),
		})
	}
	r, err := b.newRun(g)
	if err != nil {
		return nil, err
	}
	if out, err := r.command("--detach").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("dewar run --detach: %w\n%s", err, out)
	}
	err = waitFor(fmt.Sprintf("%d processes sleep", n), time.Minute, func() bool { return countEntries(startedDir) == n })
	if err != nil {
		return nil, errors.Join(err, r.kill())
	}
	return r, nil
}

// kill kills the task and waits until it has ended.
func (t *runningTask) kill() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	args := []string{"kill", "--root", t.root, "--now", taskID}
	if out, err := t.b.dewar(args...).CombinedOutput(); err != nil {
		return fmt.Errorf("dewar kill: %w\n%s", err, out)
	}
	wait := exec.CommandContext(ctx, filepath.Join(t.b.bin, "dewar"), "wait", "--root", t.root, taskID)
	out, err := wait.CombinedOutput()
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 3 { // KILLED
		return nil
	}
	return fmt.Errorf("dewar wait: got %v, want the exit status of a killed task\n%s", err, out)
}

// pids returns the pids of the task's shim and supervisor.
func (t *runningTask) pids() (shimPid, supervisorPid int, err error) {
	if shimPid, err = filelock.Holder(t.dir().ShimLock()); err != nil {
		return 0, 0, err
	}
	if supervisorPid, err = filelock.Holder(t.dir().Lock()); err != nil {
		return 0, 0, err
	}
	if shimPid == 0 || supervisorPid == 0 {
		return 0, 0, fmt.Errorf("the shim or supervisor is not running (PIDs %d and %d)", shimPid, supervisorPid)
	}
	return shimPid, supervisorPid, nil
}

// waitFor polls for something that sends no notification.
func waitFor(what string, timeout time.Duration, cond func() bool) error {
	for deadline := time.Now().Add(timeout); !cond(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("timed out after %v waiting until %s", timeout, what)
		}
	}
	return nil
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func countEntries(dir string) int {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return -1
	}
	return len(entries)
}
