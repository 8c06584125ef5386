package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/programs"
)

// TestScripts runs testdata/script/*.txt with the programs that users get. In addition
// to testscript's own commands there are
//
//	status N program arg…    runs it and expects exit status N
//	until program arg…       repeats it until it succeeds, for at most half a minute
//	json FIELD WANT          checks a field of the JSON that was last printed on
//	                         stdout; FIELD is a path such as processes.0.name
//	holder FILE VAR          sets VAR to the pid that holds the lock FILE
//	lock FILE, unlock FILE   holds the lock FILE, as a shim or a supervisor does
//	damage FILE OFFSET       changes the byte there
//	kill-keepers TASK        kills shim and supervisor of TASK, and waits until both have ended
//	serve VAR [FILE]         starts a server that answers 200, writes to FILE what is
//	                         posted to it, and sets VAR to its port
//	documented PAGE          checks that all output shown on a page of docs/ was printed
//	scheduler                starts a scheduler without Mesos, which dewar uses
//	becomes SLOT STATUS …    sets the status of the latest task of an instance
//
// and the conditions [root], [user], and [alone]: a user who may not create control
// groups.
func TestScripts(t *testing.T) {
	bin := programs.Dir(t)
	var held locks
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		Deadline:            time.Now().Add(8 * time.Minute), // for all scripts, while other lanes are running
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup:               func(env *testscript.Env) error { return setUp(env, bin) },
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"status": wantStatus, "until": until, "json": wantField, "holder": holder, "kill-keepers": killKeepers, "damage": damage,
			"lock": held.lock, "unlock": held.unlock, "serve": serve, "documented": documented,
			"scheduler": schedule, "becomes": becomes,
		},
		Condition: condition,
	})
}

// runs is the directory in which an agent has the containers of an executor.
const runs = "mesos/slaves/S1/frameworks/F1/executors/E1/runs"

func setUp(env *testscript.Env, bin string) error {
	root := filepath.Join(env.WorkDir, "tasks")
	who, err := user.Current()
	if err != nil {
		return err
	}
	env.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	env.Setenv("DEWAR_ROOT", root)
	env.Setenv("DEWAR_MESOS_ROOT", filepath.Join(env.WorkDir, "mesos"))
	env.Setenv("RUNS", filepath.Join(env.WorkDir, runs))
	env.Setenv("USER", who.Username)
	env.Setenv("BIN", bin)
	env.Values["printed"] = printed{}
	env.Values["scheduler"] = &scheduler{}
	env.Defer(func() { endAll(bin, root); wantKnown(env, root) })
	env.Defer(func() { endAll(bin, filepath.Join(env.WorkDir, runs)) })
	return nil
}

// endAll ends the tasks that a script has left, and removes their control groups: the
// supervisor of a task that is over stays while it tries to notify people. It ignores errors
// from directories that cannot be read.
func endAll(bin, root string) {
	entries, err := os.ReadDir(root)
	if err != nil {
		return
	}
	for _, e := range entries {
		dir := task.Dir(filepath.Join(root, e.Name()))
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_ = exec.CommandContext(ctx, filepath.Join(bin, "dewar"), "--root", root, "kill", "--now", e.Name()).Run()
		cancel()
		if k, err := taskdir.ReadHolders(dir); err == nil && k != (taskdir.Holders{}) {
			_ = killHolders(dir)
		}
		_ = launch.RemoveGroups(context.Background(), dir, func(task.Dir) error { return nil })
	}
}

// wantKnown checks that tasks' directories contain only files that gc recognises as
// Dewar's.
func wantKnown(env *testscript.Env, root string) {
	names, err := filepath.Glob(filepath.Join(root, "*", "*"))
	if err != nil {
		env.T().Fatal(err)
	}
	for _, name := range names {
		if !task.IsInDir(filepath.Base(name)) {
			env.T().Fatal("task.IsInDir does not know " + name)
		}
	}
}

func condition(cond string) (bool, error) {
	switch cond {
	case "root":
		return os.Geteuid() == 0, nil
	case "user":
		return os.Geteuid() != 0, nil
	case "alone":
		host, err := cgroup.Look()
		return os.Geteuid() != 0 && host.Mode == cgroup.None && strings.Contains(host.Why, "permission denied"), err
	}
	return false, fmt.Errorf("there is no condition %q", cond)
}

func wantStatus(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: status N program arg…")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	if got := run(ts, args[1:]); got != want {
		ts.Fatalf("%s: exit status %d, want %d", strings.Join(args[1:], " "), got, want)
	}
}

// run returns the exit status of a program and keeps its output for the script.
func run(ts *testscript.TestScript, args []string) int {
	err := ts.Exec(args[0], args[1:]...)
	ts.Value("printed").(printed).add(ts.ReadFile("stdout"))
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	ts.Check(err)
	return 0
}

func until(ts *testscript.TestScript, neg bool, args []string) {
	for end := time.Now().Add(30 * time.Second); run(ts, args) != 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			ts.Fatalf("%s: it does not succeed", strings.Join(args, " "))
		}
	}
}

func wantField(ts *testscript.TestScript, neg bool, args []string) {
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
				ts.Fatalf("there is no %s in a list of %d", step, len(v))
			}
			value = v[i]
		default:
			ts.Fatalf("there is no %s in %v", step, value)
		}
	}
	if got := fmt.Sprint(value); (got == args[1]) == neg {
		ts.Fatalf("%s is %q, %q was wanted (not: %v)", args[0], got, args[1], neg)
	}
}

func holder(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: holder FILE VAR")
	}
	pid, err := shim.Holder(ts.MkAbs(args[0]))
	ts.Check(err)
	if pid == 0 {
		ts.Fatalf("nobody holds %s", args[0])
	}
	ts.Setenv(args[1], strconv.Itoa(pid))
}

// locks are the locks that scripts hold, by file.
type locks struct{ held sync.Map }

func (l *locks) lock(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: lock FILE")
	}
	lock, err := shim.Lock(ts.MkAbs(args[0]))
	ts.Check(err)
	l.held.Store(ts.MkAbs(args[0]), lock)
}

func (l *locks) unlock(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: unlock FILE")
	}
	lock, ok := l.held.LoadAndDelete(ts.MkAbs(args[0]))
	if !ok {
		ts.Fatalf("%s is not held", args[0])
	}
	ts.Check(lock.(*shim.LockFile).Close())
}

// killKeepers stops both before it kills them: a supervisor whose shim has died starts
// another one, and a shim restarts its supervisor. It repeats that until both have ended,
// because one may have been started just before.
func killKeepers(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: kill-keepers TASK")
	}
	ts.Check(killHolders(task.Dir(filepath.Join(ts.Getenv("DEWAR_ROOT"), args[0]))))
}

// killHolders kills a task's shim and supervisor, so that neither starts the other again.
func killHolders(dir task.Dir) error {
	free := time.Now() // since when neither has been running
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		k, err := taskdir.ReadHolders(dir)
		if err != nil {
			return err
		}
		if k != (taskdir.Holders{}) {
			free = time.Now()
		} else if time.Since(free) > 100*time.Millisecond { // no shim is just being started
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%s is still kept: %+v", dir, k)
		}
		for _, sig := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
			for _, pid := range []int{k.Shim, k.Supervisor} {
				if pid > 1 {
					_ = syscall.Kill(pid, sig) // it may have ended by itself
				}
			}
		}
	}
}

func damage(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: damage FILE OFFSET")
	}
	path := ts.MkAbs(args[0])
	at, err := strconv.Atoi(args[1])
	ts.Check(err)
	text, err := os.ReadFile(path)
	ts.Check(err)
	text[at] ^= 0xff
	ts.Check(os.WriteFile(path, text, 0o640))
}
