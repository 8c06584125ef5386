package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// placeOf returns the place in which commands for a live run are executed, or for the
// task if the run names no process.
func (a *askers) placeOf(id task.RunID) (command.Place, error) {
	if id.Process == "" {
		return a.placeOfTask()
	}
	spec, err := a.launch.spec(a.machine, id)
	if err != nil {
		return command.Place{}, err
	}
	run, _ := a.machine.Run(id)
	p := command.Place{Spec: spec, Main: run.Pid}
	if a.launch.Task.Isolation.Walled() {
		p.Run = a.launch.dir.Run(id)
	}
	return p, nil
}

// placeOfTask returns the place in which commands for the task as a whole are executed:
// its user, environment and sandbox. Each run has an isolation of its own, so with
// isolation the command runs inside that of the first running process that has the
// task's own user.
func (a *askers) placeOfTask() (command.Place, error) {
	place, err := a.placeOutside()
	if err != nil || !a.launch.Task.Isolation.Walled() {
		return place, err
	}
	dir, hosts := a.launch.dir, a.launch.ordinary()
	place.Behind = func() (string, error) {
		id, err := firstRunning(dir, hosts)
		return dir.Run(id), err
	}
	return place, nil
}

// placeOutside is placeOfTask without isolation, so that a command can also run when no
// process of the task does.
func (a *askers) placeOutside() (command.Place, error) {
	none := task.DefaultProcess()
	spec, err := a.launch.specWithoutCommand(a.machine, &none, task.RunID{})
	if err != nil {
		return command.Place{}, err
	}
	spec.Env = slices.DeleteFunc(spec.Env, func(e string) bool {
		return strings.HasPrefix(e, "DEWAR_PROCESS=") || strings.HasPrefix(e, "DEWAR_RUN=")
	})
	return command.Place{Spec: spec}, nil
}

// socketPlace returns where the target of a check lives: inside the isolation of its
// run. For the task's own check that is the first live run of any process, because all
// runs have the same network and files.
func (a *askers) socketPlace(id task.RunID) socket.Place {
	run, _ := a.machine.Run(id) // zero for the task's own check
	place := socket.Place{
		Ports: a.launch.PortsInside(), Sandbox: a.launch.dir.Sandbox(), As: a.launch.idsOf(id.Process),
		Began: timeOf(run.Forked.Boot), UnpausedSince: timeOf(a.machine.Awake),
		Container: a.config.ContainerBinary,
	}
	isolation, dir := a.launch.Task.Isolation, a.launch.dir
	if !isolation.Walled() {
		return place
	}
	place.OwnNetwork = isolation.Network != task.NetworkHost
	if id.Process != "" {
		place.ProcDir = insideOpener(func() (string, error) { return dir.Run(id), nil })
		return place
	}
	var all []string
	for i := range a.launch.Task.Processes {
		all = append(all, a.launch.Task.Processes[i].Name)
	}
	place.ProcDir = insideOpener(func() (string, error) {
		id, err := firstRunning(dir, all)
		return dir.Run(id), err
	})
	return place
}

// timeOf converts a boot time in nanoseconds into a time.Time.
func timeOf(boot int64) time.Time { return time.Now().Add(time.Duration(boot - shim.BootTime())) }

// ordinary returns the names of the non-final processes that run as the task's own
// user.
func (l *launched) ordinary() (names []string) {
	for i := range l.Task.Processes {
		if p := &l.Task.Processes[i]; p.User == "" && !p.Final {
			names = append(names, p.Name)
		}
	}
	return names
}

// idsOf returns the user and group IDs of a process, or with "" those of the task. If
// the user is not found now, each attempt of the check looks it up again.
func (l *launched) idsOf(process string) func() (socket.IDs, error) {
	p := l.processes[process]
	if p == nil {
		p = &task.Process{}
	}
	u, err := l.user(p)
	name := cmp.Or(p.User, l.User)
	return func() (socket.IDs, error) {
		if err != nil && !l.Task.PrivateUsers() {
			u, err = sandbox.LookUp(name)
		}
		return socket.IDs{UID: u.UID, GID: u.GID, Groups: u.Groups}, err
	}
}

// firstRunning returns the live run of the first of these processes that has one. It
// reads only the shim's files. The error wraps what could not be read.
func firstRunning(dir task.Dir, processes []string) (task.RunID, error) {
	var unread []error
	for _, name := range processes {
		id, err := newest(dir, name)
		var s shim.Status
		if err == nil {
			s, err = client.ReadStatus(dir, id)
		}
		if err == nil && s.State == shim.Running && shim.Alive(s.Pid, s.Start) {
			return id, nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			unread = append(unread, err)
		}
	}
	if len(unread) > 0 {
		return task.RunID{}, fmt.Errorf("look for a process of the task that runs: %w", errors.Join(unread...))
	}
	return task.RunID{}, errors.New("no process of the task is running whose isolation the check could use")
}

// newest returns the last run of a process that has a directory, or fs.ErrNotExist.
func newest(dir task.Dir, process string) (task.RunID, error) {
	id := task.RunID{Process: process, Run: -1}
	entries, err := os.ReadDir(filepath.Dir(dir.Run(task.RunID{Process: process})))
	if err != nil {
		return id, err
	}
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			id.Run = max(id.Run, n)
		}
	}
	if id.Run < 0 {
		return id, fs.ErrNotExist
	}
	return id, nil
}

// insideOpener returns a function that opens the /proc directory of the process inside a
// run's isolation. find returns the run's directory; it is called the first time, and
// again when the process has ended. The returned function must not be called
// concurrently.
func insideOpener(find func() (runDir string, err error)) func() (*os.File, error) {
	var pid int
	var start uint64
	return func() (*os.File, error) {
		if proc, err := openProcess(pid, start); err == nil {
			return proc, nil
		}
		run, err := find()
		if err == nil {
			pid, start, err = container.Inside(run)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil, errors.New("its isolation is still being set up")
		}
		if err != nil {
			return nil, err
		}
		return openProcess(pid, start)
	}
}

// openProcess opens the /proc directory of a process, and only then checks that the
// process lives: its PID may have been reused before.
func openProcess(pid int, start uint64) (*os.File, error) {
	proc, err := os.OpenFile(fmt.Sprintf("/proc/%d", pid), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err == nil && !shim.Alive(pid, start) {
		err = errors.Join(fmt.Errorf("process %d has ended", pid), proc.Close())
	}
	return proc, err
}
