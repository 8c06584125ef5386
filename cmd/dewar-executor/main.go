// Dewar-executor is the supervisor: it drives one task, and the task's shim restarts
// it if it ends.
//
//	dewar-executor [option…] <task dir>   run the task in this directory
//	dewar-executor [option…]              run what a Mesos agent sends to this container
//	dewar-executor --can-take <task dir>  could this program continue that task?
//	dewar-executor --help | --version
//
// People do not start it: dewar run and Mesos agents do, through dewar-shim. Its
// options are in options.go; most of them can also be set in the environment and in
// /etc/dewar/executor.yaml. It passes LANG and TZ on to the task's processes.
//
// Its messages go to stderr, for which the shim opens the file brain.log.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor"
	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// version is set by the linker.
var version = "dev"

const (
	exitDone   = 0
	exitHeld   = 5
	exitMisuse = 100
	exitSystem = 111
)

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	if len(args) == 2 && args[0] == evidence.ChildArgument { // a helper process of a supervisor, for reads that may hang
		return evidence.Main(args[1])
	}
	s, err := read(args, os.Environ())
	switch {
	case s.help:
		fmt.Print(usage())
		return exitDone
	case s.manual:
		return fail(json.NewEncoder(os.Stdout).Encode(described()))
	case s.version:
		fmt.Println("dewar-executor", version)
		return exitDone
	case s.canTake != "":
		return fail(errors.Join(err, canTake(s)))
	case s.dir == "":
		return fail(errors.Join(err, fmt.Errorf("%w: say dewar-executor <task dir>; see --help", supervisor.ErrMisuse)))
	}
	return fail(drive(s, args, err))
}

// drive runs the task. Faults in the settings are logged. They end the program only if
// there is no task yet: a running task must not lose its supervisor because of them.
func drive(s settings, args []string, faults error) error {
	limitMemory()
	signal.Ignore(syscall.SIGXFSZ) // treat a file size limit like a full disk
	dir, err := filepath.Abs(s.dir)
	if err != nil {
		return fmt.Errorf("find the task's directory: %w", err)
	}
	_, noTask := os.Stat(task.Dir(dir).TaskJSON())
	if faults != nil && noTask != nil {
		return fmt.Errorf("%w: %w", supervisor.ErrMisuse, faults)
	}
	log := newSupervisorLog(task.Dir(dir).BrainLog())
	if faults != nil {
		fmt.Fprintf(log, "dewar-executor: ignored: %v\n", faults)
	}
	for _, odd := range s.envWarnings {
		fmt.Fprintf(log, "dewar-executor: %s\n", odd)
	}
	if err := saveSettings(task.Dir(dir), s.file); err != nil {
		fmt.Fprintf(log, "dewar-executor: %v\n", err) // if the file cannot be read then, the next supervisor may have to use the defaults
	}
	c, err := supervisorConfig(s, task.Dir(dir), args)
	if err != nil {
		return err
	}
	c.Log = log
	if s.contained {
		return runForAgent(s, c)
	}
	return supervisor.Run(context.Background(), c)
}

// limitMemory limits memory, because each task has a supervisor that lives long and does
// little. Shortly after the start it returns the memory of program pages that were
// needed only for starting (a third of the total), and only then makes the garbage
// collector run more often: before, collecting garbage took a tenth of the time
// between LAUNCH and TASK_RUNNING. It uses one core, because the supervisor is a
// single loop; a second core would only be woken to pass work on (a fifth more time
// per run, measured).
func limitMemory() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
	mean := os.Getenv("GOGC") == ""
	if mean {
		debug.SetGCPercent(200)
	}
	const begun = 500 * time.Millisecond // the start is complete by then
	time.AfterFunc(begun, func() {
		if mean {
			debug.SetGCPercent(50)
			debug.FreeOSMemory()
		}
		shim.TrimText()
	})
}

// supervisorConfig returns the configuration of the supervisor.
func supervisorConfig(s settings, dir task.Dir, args []string) (supervisor.Config, error) {
	own, err := ownPath()
	if err != nil {
		return supervisor.Config{}, err
	}
	return supervisor.Config{
		Dir:              dir,
		ShimBinary:       findProgram("dewar-shim", filepath.Dir(own), s.libexec),
		SupervisorBinary: own,
		ContainerBinary:  container.Find(own),
		Version:          version,
		Path:             s.path,
		Lang:             os.Getenv("LANG"),
		TZ:               os.Getenv("TZ"),
		MostSnooze:       s.mostSnooze,
		SecretsDir:       s.secrets,
		Notify:           s.notify,
		Explain:          explain(findProgram("dewar", filepath.Dir(own), s.libexec), dir),
		AskSuccessor:     askSuccessor(own, dir, args),
		Crash:            crash(),
	}, nil
}

// ownPath returns the path by which the shim starts this program. Symbolic links are
// not resolved, so that a new program installed there would be started next.
func ownPath() (string, error) {
	if filepath.IsAbs(os.Args[0]) {
		return os.Args[0], nil
	}
	own, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find the supervisor's own program: %w", err)
	}
	return own, nil
}

// findProgram returns the path of one of our programs. If it is missing, that is reported
// when it is needed.
func findProgram(name, own, libexec string) string {
	dirs := []string{own, "/usr/libexec/dewar", "/usr/bin"}
	if libexec != "" {
		dirs = []string{libexec}
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return filepath.Join(dirs[0], name)
}

// explain returns a function that asks dewar why. That reads more than a supervisor does,
// such as the logs and who uses a port, and is needed seldom.
func explain(dewar string, dir task.Dir) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		said, err := exec.CommandContext(ctx, dewar, "--root", filepath.Dir(string(dir)), "why", string(dir)).Output()
		return string(said), err
	}
}

func fail(err error) int {
	if err == nil || errors.Is(err, supervisor.ErrReplaced) {
		return exitDone
	}
	fmt.Fprintf(os.Stderr, "dewar-executor: %v\n", err)
	switch {
	case errors.Is(err, supervisor.ErrHeld):
		return exitHeld
	case errors.Is(err, supervisor.ErrMisuse):
		return exitMisuse
	}
	return exitSystem
}
