package supervisor

import (
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// clearState is the loop's progress in clearing the task, between the Clearing and Cleared records.
// The shim kills the processes that it knows and reports when they are gone. The loop then confirms
// that with the shim's run list and with the cgroup, which may hold others.
//
// The state is not recorded. With a new supervisor or shim, it starts over.
type clearState int

const (
	clearIdle           clearState = iota // the shim has not been asked
	clearRequested                        // waiting for the shim's report
	clearReported                         // no process is known to be left; confirmCleared is due
	clearAwaitingCgroup                   // waiting for the kill of what is left in the task's cgroup
)

// requestClear asks the shim to kill all processes, unless strays get more time. It may be repeated.
func (s *supervisor) requestClear() {
	s.hooks.cancelAll()
	if s.strays.delayClear() {
		return
	}
	s.cleanup.killPasta(s.lifetime) // free the ports before the task finishes
	if s.clear == clearIdle {
		s.clear = clearRequested
	}
	s.facts = append(s.facts, s.evidence.abandon()...)
	s.shim.queue(client.Clear())
}

// handleShimCleared handles the shim's report that it has no processes left.
func (s *supervisor) handleShimCleared() {
	s.relist = true
	if s.clear != clearIdle {
		s.clear = clearReported
	}
}

// handleCgroupCleared handles the end of a kill of the task's whole cgroup.
func (s *supervisor) handleCgroupCleared() {
	if s.clear == clearAwaitingCgroup {
		s.clear = clearReported
		s.relist = true
	}
}

// confirmCleared queues the record that the task has no processes left. The shim has reported
// this, and its run list is fresh. Any processes that remain nonetheless are killed first.
func (s *supervisor) confirmCleared() {
	switch {
	case len(s.machine.Live()) > 0 || s.shim.liveCount() > 0:
		s.logf("the journal shows no running processes, but some remain; killing them")
		s.clear = clearRequested
		s.dispatch(machine.Clear{})
	case !s.cgroups.isEmpty(""):
		s.clear = clearAwaitingCgroup
		s.cgroups.kill("")
	default:
		s.clear = clearIdle
		s.facts = append(s.facts, machine.Cleared{Delay: s.strays.clearDelay()})
	}
}
