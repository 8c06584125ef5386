package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

// runStarter starts the runs whose start is recorded. A start is deferred while the disk is
// full (disk_full.go), dewar-container is missing, or an earlier run's cgroup is not empty.
type runStarter struct {
	taskContext
	journal *taskJournal
	shim    *shimLink
	cgroups *taskCgroups
	disk    *diskLimit
	privacy privacyGuard

	refreshed map[task.RunID]bool // by run: whether the lookup of its user has finished
	lookups   chan userLookup

	deferred         map[task.RunID]bool
	retry            *time.Timer // armed only while a deferred start is due, the disk is full or dewar-container is missing
	containerMissing bool        // uninstalled since this supervisor started
}

// startRetryInterval is how often the loop checks whether deferred starts are possible.
const startRetryInterval = 5 * time.Second

func newRunStarter(t taskContext, j *taskJournal, l *shimLink, g *taskCgroups, d *diskLimit) runStarter {
	s := runStarter{taskContext: t, journal: j, shim: l, cgroups: g, disk: d, deferred: make(map[task.RunID]bool), retry: time.NewTimer(time.Hour)}
	s.privacy = privacyGuard{taskContext: t}
	s.refreshed = make(map[task.RunID]bool)
	s.lookups = make(chan userLookup)
	s.retry.Stop()
	return s
}

// start writes a run's spec and queues its spawn, or defers it. An error means that the run can
// never be started.
func (s *runStarter) start(id task.RunID) error {
	if s.cgroups.isBeingKilled(id.Process) { // the run would be killed, too
		s.deferred[id] = true
		return nil
	}
	if !s.refreshUser(id) {
		s.deferred[id] = true
		return nil
	}
	s.prune(id.Process)
	err := s.writeSpec(id)
	switch {
	case err == nil:
		s.containerMissing = false
		s.shim.queue(client.Spawn(id))
	case disk.IsFull(err):
		return s.handleNoSpace(id, err.Error())
	case errors.Is(err, errContainerRemoved):
		if !s.containerMissing {
			s.config.logf("%v: isolated processes cannot start until it is reinstalled", errContainerRemoved)
		}
		s.containerMissing = true
		s.deferred[id] = true
		s.retry.Reset(startRetryInterval)
	default:
		return err
	}
	return nil
}

func (s *runStarter) writeSpec(id task.RunID) error {
	spec, err := s.launch.spec(s.machine, id)
	if err != nil {
		return err
	}
	if err := s.privacy.apply(); err != nil {
		return err
	}
	if err := s.launch.restoreTmpDir(); err != nil {
		s.config.logf("%v", err) // the run may not need it
	}
	s.disk.prepareLogs(&spec, id.Process)
	err = s.cgroups.prepareRun(&spec, id)
	if errors.Is(err, errWaitsForSpace) {
		return err
	}
	if err != nil {
		return errors.New(err.Error()) // hide the errno: ENOSPC from a cgroup is not about the disk
	}
	if err := client.CreateRunDir(s.config.Dir, id); err != nil {
		return err
	}
	if err := s.launch.isolate(&spec, id, s.config.ContainerBinary); err != nil {
		return err
	}
	return client.WriteSpec(s.config.Dir, id, spec)
}

// forget removes an exited run from the deferred starts.
func (s *runStarter) forget(id task.RunID) {
	delete(s.deferred, id)
	delete(s.refreshed, id)
}

// popDeferred returns the live deferred runs and clears the set.
func (s *runStarter) popDeferred() (ids []task.RunID) {
	for _, id := range s.machine.Live() {
		if s.deferred[id] {
			ids = append(ids, id)
		}
	}
	clear(s.deferred)
	return ids
}

// linkLogs points the "latest" link in a process's log directory at a run.
func (s *runStarter) linkLogs(id task.RunID) {
	u, err := s.launch.user(s.launch.processes[id.Process])
	if err == nil {
		err = sandbox.LinkLatest(s.config.Dir, u, id)
	}
	if err != nil {
		s.config.logf("%v", err)
	}
}

// prune deletes the directories and logs of the runs of a process that are no longer retained.
func (s *runStarter) prune(process string) {
	state, ok := s.machine.Process(process)
	if !ok || state.Runs <= len(state.History) {
		return
	}
	entries, err := os.ReadDir(filepath.Join(s.config.Dir.Runs(), process))
	if err != nil {
		s.config.logf("cannot remove old runs of %s: %v", process, err)
		return
	}
	for _, e := range entries {
		n, err := strconv.Atoi(e.Name())
		id := task.RunID{Process: process, Run: n}
		if err != nil || n >= state.Runs || s.machine.RetainsRun(id) {
			continue
		}
		if err := sandbox.Prune(s.config.Dir, id); err != nil {
			s.config.logf("cannot remove an old run: %v", err)
		}
	}
}

// pruneAll deletes old runs that a crashed supervisor failed to prune.
func (s *runStarter) pruneAll() {
	for _, p := range s.launch.Task.Processes {
		s.prune(p.Name)
	}
}
