package shim

import (
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/logs"
)

// On a read-only disk, no supervisor can run. Nothing restarts a process, and nothing tells the Mesos
// agent that it has exited, so the scheduler would keep a dead task in service discovery forever. The
// only report that is left is the exit of the container.
//
// A contained shim therefore stops a task that is dead: a server has exited, or no process runs apart
// from ephemeral ones. It leaves any other task alone, because its server may still work.

// deadTaskGrace is the grace period for the remaining processes of a dead task. It is short, because
// the scheduler considers the task ready until they have exited.
const deadTaskGrace = 10 * second

// recordServerExit remembers that a server is down until its next run starts. A process that is not a
// daemon and exits with status 0 has finished its work instead.
func (s *shim) recordServerExit(r *run) {
	hasFinished := r.status.Exit == 0 && !r.daemon
	if s.settings.contained && r.server && !hasFinished {
		s.downServers[strings.Clone(r.processDir())] = true
	}
}

// processDir returns the directory that has all runs of a run's process. It aliases r.dir.
func (r *run) processDir() string { return r.dir[:strings.LastIndexByte(r.dir, '/')] }

// stopIfDead stops the task of a contained shim if it is dead. It is called whenever the shim finds its
// disk read-only.
func (s *shim) stopIfDead() {
	if !s.settings.contained || s.shutdown.phase != phaseNone {
		return
	}
	if len(s.downServers) > 0 || !s.hasRequiredRun() {
		logs.PrintError("the disk is read-only and the task's processes cannot be restarted; stopping the task")
		s.stopAll(proc.BootTime(), deadTaskGrace)
	}
}

// hasRequiredRun reports whether a process that is not ephemeral is running.
func (s *shim) hasRequiredRun() bool {
	for _, r := range s.mains {
		if r.live() && !r.ephemeral {
			return true
		}
	}
	return false
}
