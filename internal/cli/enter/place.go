package enter

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// Place describes the environment of a running process, in which a command can be run.
type Place struct {
	Run      task.RunID
	RunDir   string
	Isolated bool // dewar-container has to enter it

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
	Foreign    bool     // directory, umask and environment come from another user and are not trusted
	Joins      []string // cgroup.procs files
	Nice       int
	OOMScore   int
	Rlimits    []Rlimit

	secrets shim.Spec // says where the secrets of the run are; empty if another user may have written it
}

// NotRunning means that a process has no live run.
type NotRunning struct{ error }

// NotYours means that the process belongs to another user, so the caller may not run
// commands in its environment.
type NotYours struct{ error }

// Find returns the environment of a task's process. An empty name selects the only
// running process.
func Find(v *observer.View, process string) (Place, error) {
	run, err := choose(v, process)
	if err != nil {
		return Place{}, err
	}
	id := task.RunID{Process: process, Run: run.Run}
	if process == "" {
		id.Process = only(v)
	}
	p := Place{Run: id, RunDir: v.Dir.Run(id), Isolated: v.Launch != nil && v.Launch.Task.Isolation.Walled()}
	status, err := client.ReadStatus(v.Dir, id)
	if errors.Is(err, fs.ErrNotExist) {
		return Place{}, NotRunning{fmt.Errorf("run %d of %s is just being started", id.Run, task.Quote(id.Process))}
	}
	if err != nil {
		return Place{}, fmt.Errorf("enter %s: %w", id, err)
	}
	if status.State == shim.Forked {
		return Place{}, NotRunning{fmt.Errorf("run %d of %s is just being started", id.Run, task.Quote(id.Process))}
	}
	if status.State != shim.Running || !shim.Alive(status.Pid, status.Start) {
		return Place{}, NotRunning{fmt.Errorf("run %d of %s has just ended", id.Run, task.Quote(id.Process))}
	}
	p.Main, p.Start = status.Pid, status.Start
	if p.Isolated {
		return p, p.fromSetup(v.Dir)
	}
	if err := p.fromSpec(v); err != nil {
		return Place{}, fmt.Errorf("enter %s: %w", id, err)
	}
	if err := p.fromProcess(); err != nil {
		return Place{}, fmt.Errorf("enter %s: %w", id, err)
	}
	return p, nil
}

// running returns the names of the processes whose run is alive or being started. The
// shim knows that a run has started before the journal does, so both count.
func running(v *observer.View) (names []string) {
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if last := p.Last(); last != nil && last.Live() {
			names = append(names, p.Name)
		}
	}
	return names
}

func only(v *observer.View) string { return strings.Join(running(v), "") }

func choose(v *observer.View, process string) (*machine.Run, error) {
	names := running(v)
	switch {
	case process == "" && len(names) == 0:
		return nil, NotRunning{fmt.Errorf("no process of task %s runs", v.ID)}
	case process == "" && len(names) > 1:
		var quoted []string
		for _, n := range names {
			quoted = append(quoted, task.Quote(n))
		}
		return nil, fmt.Errorf("%d processes of task %s run, say in whose place: %s", len(names), v.ID, strings.Join(quoted, ", "))
	case process == "":
		process = names[0]
	}
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if p.Name != process {
			continue
		}
		if last := p.Last(); last != nil && last.Live() {
			return last, nil
		}
		return nil, NotRunning{fmt.Errorf("process %s of task %s does not run: it is %s", task.Quote(process), v.ID, p.State)}
	}
	return nil, fmt.Errorf("task %s has no process %s", v.ID, task.Quote(process))
}

// fromSetup sets the user who will own the terminal; dewar-container determines
// everything else.
func (p *Place) fromSetup(dir task.Dir) error {
	if info, err := os.Stat(string(dir)); err == nil && safefile.Owner(info) != os.Geteuid() {
		return NotYours{fmt.Errorf("enter %s: its isolation belongs to uid %d: run dewar exec as that user", p.Run, safefile.Owner(info))}
	}
	if _, building, err := container.Unstarted(p.RunDir); err == nil && building {
		return NotRunning{fmt.Errorf("run %d of %s is just being started", p.Run.Run, task.Quote(p.Run.Process))}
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

// fromSpec reads how the run was started. In another user's directory the spec may
// contain anything. The command then gets the ids of the run's main process instead,
// and everything else in the spec is applied with the rights of that user.
func (p *Place) fromSpec(v *observer.View) error {
	spec, owner, err := client.ReadSpec(v.Dir, p.Run)
	if err != nil {
		return err
	}
	p.Cwd, p.UID, p.GID, p.Groups, p.User = spec.Cwd, spec.UID, spec.GID, spec.Groups, spec.User
	p.Umask, p.NoNewPrivs = spec.Umask, spec.NoNewPrivs
	for _, e := range spec.Env {
		if !strings.HasPrefix(e, "NOTIFY_SOCKET=") { // only the run itself may report that it is ready
			p.Env = append(p.Env, e)
		}
	}
	if p.Foreign = owner != os.Geteuid(); !p.Foreign {
		p.secrets = spec
	} else if err := p.fromKernel(owner); err != nil {
		return err
	}
	if os.Geteuid() != 0 && p.UID != os.Geteuid() {
		return NotYours{fmt.Errorf("its processes run as %s, and only root can switch users", p.User)}
	}
	if g := v.Groups; g != nil && g.Used() {
		unified, v1 := cgroup.Open(g.Place).Process(p.Run.Process).Entry()
		p.Joins = v1
		if unified != "" {
			p.Joins = append([]string{filepath.Join(unified, "cgroup.procs")}, v1...)
		}
	}
	return nil
}

// fromProcess reads what can only be found on the main process itself.
func (p *Place) fromProcess() error {
	limits, err := os.ReadFile(fmt.Sprintf("/proc/%d/limits", p.Main)) // prlimit(2) needs a capability for processes of others
	if err != nil {
		return fmt.Errorf("ask for the limits of process %d: %w", p.Main, err)
	}
	p.Rlimits = parseLimits(string(limits))
	nice, err := unix.Getpriority(unix.PRIO_PROCESS, p.Main)
	if err != nil {
		return fmt.Errorf("ask for the priority of process %d: %w", p.Main, err)
	}
	p.Nice = 20 - nice // the system call returns 20-nice
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", p.Main))
	if err == nil {
		p.OOMScore, err = strconv.Atoi(strings.TrimSpace(string(text)))
	}
	if err != nil {
		return fmt.Errorf("ask for the OOM score of process %d: %w", p.Main, err)
	}
	return nil
}
