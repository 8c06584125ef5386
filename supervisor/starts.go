package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// starts begins the runs whose start is recorded. Some have to wait: until the disk has
// room (disk_full.go), until dewar-container is installed again, or until the control
// group of an earlier run is empty.
type starts struct {
	drivenTask
	journal *taskJournal
	shim    *shimLink
	groups  *controlGroups
	disk    *diskLimit

	waiting          map[task.RunID]bool
	retry            *time.Timer // runs only while the disk is full or dewar-container is missing
	containerMissing bool        // it was uninstalled since this supervisor started
}

// lookAgain is how long the loop waits before it looks again whether starts are
// possible.
const lookAgain = 5 * time.Second

func newStarts(t drivenTask, j *taskJournal, l *shimLink, g *controlGroups, d *diskLimit) starts {
	s := starts{drivenTask: t, journal: j, shim: l, groups: g, disk: d, waiting: make(map[task.RunID]bool), retry: time.NewTimer(time.Hour)}
	s.retry.Stop()
	return s
}

// begin writes a run's spec and queues its start, unless the start has to wait. The
// error says why the run can never be started.
func (s *starts) begin(id task.RunID) error {
	if s.groups.isBeingKilled(id.Process) { // the run would be killed, too
		s.waiting[id] = true
		return nil
	}
	s.prune(id)
	err := s.writeSpec(id)
	switch {
	case err == nil:
		s.containerMissing = false
		s.shim.queue(client.Spawn(id))
	case noRoom(err):
		return s.lackRoom(id, err.Error())
	case errors.Is(err, errRemoved):
		if !s.containerMissing {
			s.config.log("%v: processes with isolation are not started until it is there again", errRemoved)
		}
		s.containerMissing, s.waiting[id] = true, true
		s.retry.Reset(lookAgain)
	default:
		return err
	}
	return nil
}

func (s *starts) writeSpec(id task.RunID) error {
	spec, err := s.launch.spec(s.machine, id)
	if err != nil {
		return err
	}
	if err := s.groups.enter(&spec, id); err != nil {
		return errors.New(err.Error()) // hide the errno: "no space" from a control group is not about the disk
	}
	if err := client.MakeRun(s.config.Dir, id); err != nil {
		return err
	}
	if err := s.launch.isolate(&spec, id, s.config.ContainerBinary); err != nil {
		return err
	}
	return client.WriteSpec(s.config.Dir, id, spec)
}

// forget drops a run that has ended from those that wait to be started.
func (s *starts) forget(id task.RunID) { delete(s.waiting, id) }

// takeWaiting returns the live runs that had to wait. They do not wait any more.
func (s *starts) takeWaiting() (ids []task.RunID) {
	for _, id := range s.machine.Live() {
		if s.waiting[id] {
			ids = append(ids, id)
		}
	}
	clear(s.waiting)
	return ids
}

// linkLogs makes the link latest beside the logs of a process' runs.
func (s *starts) linkLogs(id task.RunID) {
	u, err := s.launch.user(s.launch.processes[id.Process])
	if err == nil {
		err = sandbox.LinkLatest(s.config.Dir, u, id)
	}
	if err != nil {
		s.config.log("%v", err)
	}
}

// prune deletes a run's directory when the process has started 20 newer runs. If the
// machine still keeps that run for another reason, pruneAll deletes it after a later
// start of the supervisor.
func (s *starts) prune(id task.RunID) {
	const kept = 20
	old := task.RunID{Process: id.Process, Run: id.Run - kept}
	if old.Run < 0 || s.machine.Keeps(old) {
		return
	}
	if err := sandbox.Prune(s.config.Dir, old); err != nil {
		s.config.log("an old run stays on the disk: %v", err)
	}
}

// pruneAll deletes old runs that are still there because the supervisor died before it
// could.
func (s *starts) pruneAll() {
	for _, p := range s.launch.Task.Processes {
		state, ok := s.machine.Process(p.Name)
		if !ok || state.Runs <= len(state.History) {
			continue
		}
		entries, err := os.ReadDir(filepath.Join(s.config.Dir.Runs(), p.Name))
		if err != nil {
			s.config.log("old runs of %s stay on the disk: %v", p.Name, err)
			continue
		}
		for _, e := range entries {
			n, err := strconv.Atoi(e.Name())
			id := task.RunID{Process: p.Name, Run: n}
			if err != nil || n >= state.Runs || s.machine.Keeps(id) {
				continue
			}
			if err := sandbox.Prune(s.config.Dir, id); err != nil {
				s.config.log("an old run stays on the disk: %v", err)
			}
		}
	}
}
