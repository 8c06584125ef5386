package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const scriptDir = "testdata/script"

// TestScripts runs testdata/script/*.txt with the release binaries. In addition
// to testscript's own commands there are
//
//	status N program arg…    runs it and expects exit status N
//	until program arg…       repeats it until it succeeds
//	running TASK PROCESS [N] waits until run N (default 0) is RUNNING and has written to stdout;
//	                         TASK is an ID or a directory
//	json FIELD WANT          checks a field of the JSON that was last printed on
//	                         stdout; FIELD is a path such as processes.0.name
//	holder FILE VAR          sets VAR to the pid that holds the lock FILE
//	lock FILE, unlock FILE   holds the lock FILE, as a shim or a supervisor does
//	corrupt FILE OFFSET      inverts the byte at OFFSET
//	kill-supervision TASK    kills the shim and supervisor of TASK and waits for both to exit
//	serve VAR [FILE]         starts a server that responds with 200, writes to FILE what is
//	                         posted to it, and sets VAR to its port
//	documented PAGE          checks that all output shown on a page of docs/ was printed
//	scheduler                starts a scheduler without Mesos, which dewar uses
//	becomes SLOT STATUS …    sets the status of the latest task of an instance
//
// and the conditions [root], [user], [container]: dewar-container is built with seccomp,
// and [nocgroups]: a user who may not create cgroups.
func TestScripts(t *testing.T) {
	needs.Smoke(t, "run", "kill", "tail")
	bin := programs.Dir(t)
	var held scriptLocks
	testscript.Run(t, testscript.Params{
		Dir:                 scriptDir,
		Deadline:            time.Now().Add(15 * time.Minute), // for all scripts, while other lanes are running
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup:               func(env *testscript.Env) error { return setUpScript(env, bin) },
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"status": checkExitStatus, "until": retryUntilSuccess, "json": checkJSONField, "holder": findLockHolder, "kill-supervision": killSupervision, "corrupt": corruptFile,
			"lock": held.lock, "unlock": held.unlock, "serve": serve, "documented": checkDocumented,
			"scheduler": startScriptScheduler, "becomes": setScriptTaskStatus,
			"health": reportHealth, "running": waitForRunning,
		},
		Condition: scriptCondition,
	})
}

// mesosRunsDir is the directory in which a Mesos agent keeps the containers of an executor.
const mesosRunsDir = "mesos/slaves/S1/frameworks/F1/executors/E1/runs"

func setUpScript(env *testscript.Env, bin string) error {
	t := env.T().(testing.TB)
	needs.Programs(t)
	if !isAboutUsers(t) {
		needs.FullCheckIn(t, "user")
	}
	root := filepath.Join(env.WorkDir, "tasks")
	currentUser, err := user.Current()
	if err != nil {
		return err
	}
	env.Values["t"] = env.T()
	env.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	env.Setenv("DEWAR_ROOT", root)
	env.Setenv("DEWAR_MESOS_ROOT", filepath.Join(env.WorkDir, "mesos"))
	env.Setenv("DEWAR_IMAGES", filepath.Join(env.WorkDir, "state/images")) // or "dewar gc" would empty the host's store
	env.Setenv("RUNS", filepath.Join(env.WorkDir, mesosRunsDir))
	env.Setenv("USER", currentUser.Username)
	env.Setenv("BIN", bin)
	env.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path="+os.DevNull) // no warning about the login in which the tests run
	env.Values["printed"] = outputLines{}
	env.Values["scheduler"] = &testScheduler{}
	env.Defer(func() { killAllTasks(bin, root); assertKnownFiles(env, root) })
	env.Defer(func() { killAllTasks(bin, filepath.Join(env.WorkDir, mesosRunsDir)) })
	return nil
}

// userCondition matches the conditions with which a script treats an ordinary user differently.
var userCondition = regexp.MustCompile(`\[!?(root|user|nocgroups)\]`)

// isAboutUsers reports whether the script of a subtest has a userCondition.
func isAboutUsers(t testing.TB) bool {
	script, err := os.ReadFile(filepath.Join(scriptDir, filepath.Base(t.Name())+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return userCondition.Match(script)
}

// killAllTasks kills the tasks that a script left behind and removes their cgroups. It also
// kills supervisors of finished tasks, which linger while they retry notifications. Unreadable
// directories are ignored.
func killAllTasks(bin, root string) {
	entries, err := os.ReadDir(root)
	if err != nil {
		return
	}
	for _, e := range entries {
		dir := task.Dir(filepath.Join(root, e.Name()))
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_ = exec.CommandContext(ctx, filepath.Join(bin, "dewar"), "--root", root, "kill", "--now", e.Name()).Run()
		cancel()
		if holders, err := taskdir.ReadLockHolders(dir); err == nil && holders != (taskdir.LockHolders{}) {
			_ = killLockHolders(dir)
		}
		_ = launch.RemoveCgroups(context.Background(), dir, func(task.Dir) error { return nil })
	}
}

// assertKnownFiles checks that tasks' directories contain only files that gc recognizes as
// Dewar's.
func assertKnownFiles(env *testscript.Env, root string) {
	names, err := filepath.Glob(filepath.Join(root, "[^.]*", "*"))
	if err != nil {
		env.T().Fatal(err)
	}
	for _, name := range names {
		if !task.IsInDir(filepath.Base(name)) {
			env.T().Fatal("unexpected file in task directory: " + name)
		}
	}
}

func scriptCondition(cond string) (bool, error) {
	switch cond {
	case "root":
		return os.Geteuid() == 0, nil
	case "user":
		return os.Geteuid() != 0, nil
	case "container":
		bin, err := programs.Locate()
		return programs.HasContainer(bin), err
	case "nocgroups":
		host, err := cgroup.Detect()
		return os.Geteuid() != 0 && host.Mode == cgroup.None && strings.Contains(host.Reason, "permission denied"), err
	}
	return false, fmt.Errorf("unknown condition %q", cond)
}

func checkExitStatus(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: status N program arg…")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	if got := execProgram(ts, args[1:]); got != want {
		ts.Fatalf("%s: exit status %d, want %d", strings.Join(args[1:], " "), got, want)
	}
}

// execProgram returns the exit status of a program and keeps its output for the script.
func execProgram(ts *testscript.TestScript, args []string) int {
	err := ts.Exec(args[0], args[1:]...)
	ts.Value("printed").(outputLines).add(ts.ReadFile("stdout"))
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	ts.Check(err)
	return 0
}

func retryUntilSuccess(ts *testscript.TestScript, neg bool, args []string) {
	if !wait.Poll(wait.DefaultTimeout, func() bool { return execProgram(ts, args) == 0 }) {
		ts.Fatalf("%s: timed out waiting for success", strings.Join(args, " "))
	}
}

// waitForRunning implements the script command running. The journal and the log are written by
// different programs, so neither implies the other.
func waitForRunning(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 || len(args) > 3 {
		ts.Fatalf("usage: running TASK PROCESS [N]")
	}
	dir := task.Dir(args[0])
	if !filepath.IsAbs(args[0]) {
		dir = task.Dir(filepath.Join(ts.Getenv("DEWAR_ROOT"), args[0]))
	}
	id := task.RunID{Process: args[1]}
	if len(args) == 3 {
		var err error
		id.Run, err = strconv.Atoi(args[2])
		ts.Check(err)
	}
	isRunning := func(p machine.ProcessState) bool {
		last := p.Last()
		return p.Name == id.Process && last != nil && last.Run == id.Run && last.State == machine.Running
	}
	running := wait.Poll(wait.DefaultTimeout, func() bool {
		v, err := taskdir.Read(dir)
		ts.Check(err)
		line, err := taskdir.LastLine(dir, id, taskdir.Stdout)
		return err == nil && line != "" && slices.ContainsFunc(v.State.Processes, isRunning)
	})
	if !running {
		ts.Fatalf("timed out waiting for %s of %s to run and write to stdout", id, args[0])
	}
}

func checkJSONField(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: json FIELD WANT")
	}
	var value any
	ts.Check(json.Unmarshal([]byte(ts.ReadFile("stdout")), &value))
	for step := range strings.SplitSeq(args[0], ".") {
		switch v := value.(type) {
		case map[string]any:
			value = v[step]
		case []any:
			i, err := strconv.Atoi(step)
			if err != nil || i >= len(v) {
				ts.Fatalf("no index %s in a list of %d", step, len(v))
			}
			value = v[i]
		default:
			ts.Fatalf("no field %s in %v", step, value)
		}
	}
	if got := fmt.Sprint(value); (got == args[1]) == neg {
		ts.Fatalf("%s = %q, want %q (negated: %v)", args[0], got, args[1], neg)
	}
}

func findLockHolder(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: holder FILE VAR")
	}
	pid, err := filelock.Holder(ts.MkAbs(args[0]))
	ts.Check(err)
	if pid == 0 {
		ts.Fatalf("%s is not locked", args[0])
	}
	ts.Setenv(args[1], strconv.Itoa(pid))
}

// scriptLocks are the locks that scripts hold, by file.
type scriptLocks struct{ held sync.Map }

func (l *scriptLocks) lock(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: lock FILE")
	}
	lock, err := filelock.Lock(ts.MkAbs(args[0]))
	ts.Check(err)
	l.held.Store(ts.MkAbs(args[0]), lock)
}

func (l *scriptLocks) unlock(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: unlock FILE")
	}
	lock, ok := l.held.LoadAndDelete(ts.MkAbs(args[0]))
	if !ok {
		ts.Fatalf("%s is not held", args[0])
	}
	ts.Check(lock.(*filelock.RecordLock).Close())
}

// killSupervision implements the script command kill-supervision.
func killSupervision(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: kill-supervision TASK")
	}
	ts.Check(killLockHolders(task.Dir(filepath.Join(ts.Getenv("DEWAR_ROOT"), args[0]))))
}

// killLockHolders kills a task's shim and supervisor. It stops both first, because each restarts
// the other, and repeats until both have exited, because one may have just been started.
func killLockHolders(dir task.Dir) error {
	lastSeen := time.Now() // when either was last seen running
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		holders, err := taskdir.ReadLockHolders(dir)
		if err != nil {
			return err
		}
		if holders != (taskdir.LockHolders{}) {
			lastSeen = time.Now()
		} else if time.Since(lastSeen) > 100*time.Millisecond { // long enough to rule out a starting shim
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s is still locked: %+v", dir, holders)
		}
		for _, sig := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
			for _, pid := range []int{holders.Shim, holders.Supervisor} {
				if pid > 1 {
					_ = syscall.Kill(pid, sig) // it may have exited already
				}
			}
		}
	}
}

func corruptFile(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: corrupt FILE OFFSET")
	}
	path := ts.MkAbs(args[0])
	offset, err := strconv.Atoi(args[1])
	ts.Check(err)
	data, err := os.ReadFile(path)
	ts.Check(err)
	data[offset] ^= 0xff
	ts.Check(os.WriteFile(path, data, 0o640))
}
