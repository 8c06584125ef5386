package daemon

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

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/program/libexec"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor"
	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/task"
)

const (
	exitOK     = 0
	exitLocked = 5
	exitUsage  = 100
	exitSystem = 111
)

// timerSlack is no longer than the resolution of the runtime's timers. Without it, sysmon uses a
// tenth of the executor's CPU time during a start.
const timerSlack = time.Millisecond

// Main runs dewar-executor with the given arguments and returns its exit status.
func Main(version string, args []string) int {
	if len(args) == 2 && args[0] == evidence.ChildArgument { // a helper process of a supervisor, for reads that may hang
		return evidence.Main(args[1])
	}
	if err := protocol.RestoreGODEBUG(); err != nil {
		return exitStatus(fmt.Errorf("restore GODEBUG: %w", err))
	}
	s, err := parseSettings(args, os.Environ())
	s.version = version
	switch {
	case s.help:
		fmt.Print(usage())
		return exitOK
	case s.manual:
		return exitStatus(json.NewEncoder(os.Stdout).Encode(manualPage()))
	case s.printVersion:
		fmt.Println("dewar-executor", version)
		return exitOK
	case s.checkConfig && s.configErr != nil:
		fmt.Println(text.PrintableLines(text.RedactWebhooks(s.configErr.Error())))
		return exitUsage
	case s.checkConfig:
		return exitStatus(err)
	case s.takeoverDir != "":
		return exitStatus(errors.Join(err, checkTakeover(s)))
	case s.dir == "":
		return exitStatus(errors.Join(err, fmt.Errorf("%w: missing task directory; see dewar-executor --help", supervisor.ErrUsage)))
	}
	err = runTask(s, args, err)
	exitHook()
	return exitStatus(err)
}

// runTask runs the task. Invalid settings are fatal only if there is no task yet, and are
// otherwise logged: a running task must not lose its supervisor because of them.
func runTask(s settings, args []string, settingsErr error) error {
	limitMemory()
	proc.SlowSysmon(timerSlack)
	signal.Ignore(syscall.SIGXFSZ) // treat a file size limit like a full disk
	dir, err := filepath.Abs(s.dir)
	if err != nil {
		return fmt.Errorf("resolve the task directory: %w", err)
	}
	_, statErr := os.Stat(task.Dir(dir).TaskJSON())
	if settingsErr != nil && statErr != nil {
		return fmt.Errorf("%w: %w", supervisor.ErrUsage, settingsErr)
	}
	log := text.LogWriter{W: newSupervisorLog(task.Dir(dir).SupervisorLog())}
	if settingsErr != nil {
		fmt.Fprintf(log, "dewar-executor: ignoring invalid settings: %v\n", settingsErr)
	}
	for _, warning := range s.envWarnings {
		fmt.Fprintf(log, "dewar-executor: %s\n", warning)
	}
	if err := saveSettings(task.Dir(dir), s.configText); err != nil {
		fmt.Fprintf(log, "dewar-executor: %v\n", err) // the next supervisor may have to fall back to the defaults
	}
	c, err := supervisorConfig(s, task.Dir(dir), args)
	if err != nil {
		return err
	}
	c.Log = log
	if s.underMesos {
		return runForAgent(s, c)
	}
	return supervisor.Run(context.Background(), c)
}

// limitMemory tunes the runtime for a long-lived, mostly idle process, because every task has
// one. Shortly after startup it releases the program pages that only startup needed (a third of
// the total), and only then makes the garbage collector more aggressive: doing so earlier cost
// a tenth of the time between LAUNCH and TASK_RUNNING. It uses one core, because the supervisor
// is a single loop; a second core would only be woken to hand work over (measured: a fifth more
// time per run).
func limitMemory() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
	tuneGC := os.Getenv("GOGC") == ""
	if tuneGC {
		debug.SetGCPercent(200)
	}
	const startupTime = 2 * time.Second // also if many tasks start at once
	time.AfterFunc(startupTime, func() {
		if tuneGC {
			debug.SetGCPercent(50)
			debug.FreeOSMemory()
		}
		proc.TrimText()
	})
}

// supervisorConfig returns the configuration of the supervisor.
func supervisorConfig(s settings, dir task.Dir, args []string) (supervisor.Config, error) {
	self, err := executablePath()
	if err != nil {
		return supervisor.Config{}, err
	}
	return supervisor.Config{
		Dir:              dir,
		ShimBinary:       findProgram("dewar-shim", filepath.Dir(self), s.libexec),
		SupervisorBinary: self,
		ContainerBinary:  container.Find(self),
		Version:          s.version,
		Path:             s.path,
		Lang:             os.Getenv("LANG"),
		TZ:               os.Getenv("TZ"),
		MaxSnooze:        s.maxSnooze,
		HideTaskLimits:   s.hideTaskLimits,
		SecretsDir:       s.secrets,
		Notify:           s.notify,
		Explain:          explainFunc(findProgram("dewar", filepath.Dir(self), s.libexec), dir),
		CheckSuccessor:   successorProbe(self, dir, args),
		Crash:            crashHook(),
	}, nil
}

// executablePath returns the path by which the shim starts this program. Symbolic links are not
// resolved, so that the path picks up a newly installed binary.
func executablePath() (string, error) {
	if filepath.IsAbs(os.Args[0]) {
		return os.Args[0], nil
	}
	path, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("locate the running executable: %w", err)
	}
	return path, nil
}

// findProgram returns the path of a Dewar binary. A missing binary is reported only when it is
// needed.
func findProgram(name, selfDir, override string) string {
	if override != "" {
		return libexec.Find(name, libexec.Installation(filepath.Clean(override)))
	}
	return libexec.Find(name, libexec.SearchPath(selfDir))
}

// explainFunc returns a function that runs dewar why. That command reads more than a supervisor
// does, such as logs and port owners, and is rarely needed.
func explainFunc(dewar string, dir task.Dir) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		output, err := exec.CommandContext(ctx, dewar, "--root", filepath.Dir(string(dir)), "why", string(dir)).Output()
		return string(output), err
	}
}

func exitStatus(err error) int {
	if err == nil || errors.Is(err, supervisor.ErrReplaced) {
		return exitOK
	}
	fmt.Fprintf(os.Stderr, "dewar-executor: %s\n", text.PrintableLines(text.RedactURLs(err.Error())))
	switch {
	case errors.Is(err, supervisor.ErrLocked):
		return exitLocked
	case errors.Is(err, supervisor.ErrUsage):
		return exitUsage
	}
	return exitSystem
}
