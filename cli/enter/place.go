package enter

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Place describes the environment of a running process, in which a command can be run.
type Place struct {
	Run      task.RunID
	RunDir   string
	Isolated bool // must be entered through dewar-container

	Main  int    // pid of the run's main process
	Start uint64 // its start time

	Env        []string
	Cwd        string
	UID        int
	GID        int
	Groups     []int
	User       string
	Umask      int
	NoNewPrivs bool
	NewKeyring bool     // the command must not have the caller's session keyring
	Foreign    bool     // directory, umask and environment come from another user and are not trusted
	Joins      []string // cgroup.procs files
	Nice       int
	OOMScore   int
	Rlimits    []Rlimit

	view      *taskdir.View
	innerMain int           // Main in the shim's PID namespace
	shim      int           // pid of the shim of a task without cgroups; otherwise 0
	secrets   protocol.Spec // locates the run's secrets; empty if another user could have written it
}

// NotRunningError means that a process has no live run.
type NotRunningError struct{ error }

// StartingError means that a run has not executed its command yet.
type StartingError struct{ Run task.RunID }

func (e StartingError) Error() string {
	return fmt.Sprintf("run %d of %s is still starting", e.Run.Run, task.Quote(e.Run.Process))
}

// PermissionError means that the process belongs to another user, so the caller may not run
// commands in its environment.
type PermissionError struct{ error }

// TargetError means that a request does not identify exactly one suitable process.
type TargetError struct{ error }

// Find returns the environment of a task's process. An empty name selects the only
// running process.
func Find(v *taskdir.View, process string) (Place, error) {
	id, err := selectRun(v, process)
	if err != nil {
		return Place{}, err
	}
	p := Place{Run: id, RunDir: v.Dir.Run(id), Isolated: v.Launch != nil && v.Launch.Task.Isolation.Enabled(), view: v}
	status, err := client.ReadStatus(v.Dir, id)
	if errors.Is(err, fs.ErrNotExist) {
		return Place{}, StartingError{id}
	}
	if err != nil {
		return Place{}, fmt.Errorf("enter %s: %w", id, err)
	}
	if status.State == protocol.Forked {
		return Place{}, StartingError{id}
	}
	p.innerMain = status.Pid
	p.Main = v.HostPID(status.Pid, status.Start)
	p.Start = status.Start
	if status.State != protocol.Running || !proc.Alive(p.Main, p.Start) {
		return Place{}, NotRunningError{fmt.Errorf("run %d of %s has exited", id.Run, task.Quote(id.Process))}
	}
	if v.Cgroups == nil || !v.Cgroups.Used() {
		p.shim = cmp.Or(v.Shim, status.Shim)
	}
	if err := p.load(v); err != nil {
		return Place{}, err
	}
	p.NewKeyring = p.UID != os.Geteuid() || (v.Launch != nil && v.Launch.Private)
	return p, nil
}

// load reads the settings that a command gets from the run.
func (p *Place) load(v *taskdir.View) error {
	if p.Isolated {
		return p.loadContainerSetup(v.Dir)
	}
	err := p.loadSpec(v)
	if err == nil {
		err = p.loadProcessAttrs()
	}
	if err != nil {
		return fmt.Errorf("enter %s: %w", p.Run, err)
	}
	return nil
}

// runningProcesses returns the names of the processes that are running or starting. Both count
// because the shim learns that a run has started before the journal does.
func runningProcesses(v *taskdir.View) (names []string) {
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if last := p.Last(); last != nil && last.Live() {
			names = append(names, p.Name)
		}
	}
	return names
}

// selectRun returns the live run of a process or, if process is empty, of the only one that has any.
func selectRun(v *taskdir.View, process string) (task.RunID, error) {
	names := runningProcesses(v)
	switch {
	case process == "" && len(names) == 0:
		return task.RunID{}, NotRunningError{fmt.Errorf("task %s has no running process", v.ID)}
	case process == "" && len(names) > 1:
		var quoted []string
		for _, n := range names {
			quoted = append(quoted, task.Quote(n))
		}
		return task.RunID{}, TargetError{fmt.Errorf("task %s has %d running processes; specify one of: %s", v.ID, len(names), strings.Join(quoted, ", "))}
	case process == "":
		process = names[0]
	}
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if p.Name != process {
			continue
		}
		if last := p.Last(); last != nil && last.Live() {
			return task.RunID{Process: process, Run: last.Run}, nil
		}
		return task.RunID{}, NotRunningError{fmt.Errorf("process %s of task %s is not running: %s", task.Quote(process), v.ID, p.State)}
	}
	return task.RunID{}, fmt.Errorf("task %s has no process %s", v.ID, task.Quote(process))
}

// loadContainerSetup determines the user who will own the terminal; dewar-container determines
// everything else.
func (p *Place) loadContainerSetup(dir task.Dir) error {
	if info, err := os.Stat(string(dir)); err == nil && safefile.Owner(info) != os.Geteuid() {
		return PermissionError{fmt.Errorf("enter %s: the container belongs to uid %d; run the command as that user", p.Run, safefile.Owner(info))}
	}
	if _, building, err := container.Unstarted(p.RunDir); err == nil && building {
		return StartingError{p.Run}
	}
	w, err := container.Read(p.RunDir)
	if err != nil {
		return fmt.Errorf("enter %s: %w", p.Run, err)
	}
	p.UID, _ = w.Outside()
	spec, owner, err := client.ReadSpec(dir, p.Run)
	if err != nil {
		return fmt.Errorf("enter %s: %w", p.Run, err)
	}
	if owner == os.Geteuid() {
		p.secrets = spec
	}
	return nil
}

// loadSpec reads how the run was started. A spec in another user's directory is untrusted: the
// command then gets the IDs of the run's main process instead, and the rest of the spec is
// applied with that user's privileges.
func (p *Place) loadSpec(v *taskdir.View) error {
	spec, owner, err := client.ReadSpec(v.Dir, p.Run)
	if err != nil {
		return err
	}
	p.Cwd = spec.Cwd
	p.UID = spec.UID
	p.GID = spec.GID
	p.Groups = spec.Groups
	p.User = spec.User
	p.Umask, p.NoNewPrivs = spec.Umask, spec.NoNewPrivs
	for _, e := range spec.Env {
		// Only the run itself may report that it is ready.
		if !strings.HasPrefix(e, "NOTIFY_SOCKET=") && !strings.HasPrefix(e, "DEWAR_PID=") {
			p.Env = append(p.Env, e)
		}
	}
	p.Env = append(p.Env, "DEWAR_PID="+strconv.Itoa(p.innerMain))
	p.Foreign = owner != os.Geteuid()
	if !p.Foreign {
		p.secrets = spec
	} else if err := p.loadCredentials(owner); err != nil {
		return err
	}
	if os.Geteuid() != 0 && p.UID != os.Geteuid() {
		return PermissionError{fmt.Errorf("the process runs as %s, and only root can switch users", p.User)}
	}
	if g := v.Cgroups; g != nil && g.Used() {
		unified, v1 := cgroup.Open(g.Location).Process(p.Run.Process).Entry()
		p.Joins = v1
		if unified != "" {
			p.Joins = append([]string{filepath.Join(unified, "cgroup.procs")}, v1...)
		}
	}
	return nil
}

// loadProcessAttrs reads the attributes that are only available from the main process itself.
func (p *Place) loadProcessAttrs() error {
	limits, err := readRlimits(p.Main)
	if err != nil {
		return fmt.Errorf("read limits of process %d: %w", p.Main, err)
	}
	p.Rlimits = limits
	nice, err := unix.Getpriority(unix.PRIO_PROCESS, p.Main)
	if err != nil {
		return fmt.Errorf("read priority of process %d: %w", p.Main, err)
	}
	p.Nice = 20 - nice // the system call returns 20-nice
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", p.Main))
	if err == nil {
		p.OOMScore, err = strconv.Atoi(strings.TrimSpace(string(text)))
	}
	if err != nil {
		return fmt.Errorf("read OOM score of process %d: %w", p.Main, err)
	}
	return nil
}
