package machine

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/task"
)

// JournalFormat is the version of the records' semantics. Journals of other versions are
// rejected.
const JournalFormat = 1

// validate returns an error if a record cannot be applied in the current state. It checks only
// what the fold relies on, not whether Decide would have proposed the record: the journal may
// have been written by a version with other rules.
func (m *Machine) validate(r Record) error {
	if _, ignored := r.(Unknown); ignored {
		return nil
	}
	if rest, ok := r.(SnapshotRest); ok || m.pendingSnapshotParts > 0 {
		return m.validateSnapshotRest(rest, ok)
	}
	if m.TaskState == "" {
		return m.validateFirst(r)
	}
	if _, ok := r.(Attached); ok {
		return nil
	}
	if m.terminal() {
		return errors.New("the task has finished")
	}
	switch r := r.(type) {
	case Created, Snapshot:
		return errors.New("the journal already has a created record")
	case KillRequested:
		return nil
	case EvidenceCollected:
		return m.validateEvidence(r)
	case RestartRequested, StopRequested, StartRequested, SignalRequested:
		return m.validateRequest(r)
	case PermissionChanged:
		return m.budget().validate(r)
	case Probed, Snoozed, Unsnoozed:
		return m.validateCheck(r)
	case ResizeRequested, PauseRequested, UnpauseRequested, DiskExceeded, Denied, Unkillable, StorageWaiting, StorageDetached:
		return m.validateSandbox(r)
	case Calling, Called, CallsDone, PreStopping, PreStopped:
		return m.validateLifecycle(r)
	case Forking, Started, Ready, Extended, OOMKilled, Stopping, Killing, Ended, OrphansExited:
		return m.validateRun(r)
	default:
		return m.validateTransition(r)
	}
}

func (m *Machine) validateFirst(r Record) error {
	switch r := r.(type) {
	case Created:
		if r.Format != JournalFormat {
			return fmt.Errorf("unsupported journal format %d (supported: %d)", r.Format, JournalFormat)
		}
		return nil
	case Snapshot:
		return m.validateSnapshot(r)
	}
	return errors.New("a journal must start with a created record or a snapshot")
}

// validateRun checks the records about one run.
func (m *Machine) validateRun(r Record) error {
	switch r := r.(type) {
	case Forking:
		return m.validateFork(r.RunID)
	case Started:
		return m.requireRunState(r.RunID, Forked)
	case Ready:
		if err := m.requireRunState(r.RunID, Running); err != nil {
			return err
		}
		if _, run := m.find(r.RunID); run.Ready != (Instant{}) {
			return fmt.Errorf("run %s is already ready", r.RunID)
		}
	case Stopping:
		if r.Signal.Number() == 0 {
			return fmt.Errorf("unknown signal %s", task.Quote(string(r.Signal)))
		}
		return m.validateStop(r.RunID, func(run *Run) bool { return run.Stop != nil },
			func(run *Run) bool { return run.OrphanStop != nil }, "stopped")
	case Killing:
		return m.validateStop(r.RunID, func(run *Run) bool { return run.Kill != "" },
			func(run *Run) bool { return run.OrphanKill != "" }, "killed")
	case OOMKilled:
		return m.requireLive(r.RunID)
	case Extended:
		return m.requireLive(r.RunID)
	case Ended:
		return m.validateEnd(r)
	case OrphansExited:
		if _, run := m.find(r.RunID); run == nil || run.Orphans == 0 {
			return fmt.Errorf("run %s has no leftover processes", r.RunID)
		}
	}
	return nil
}

func (m *Machine) validateFork(id task.RunID) error {
	p, _ := m.find(id)
	switch {
	case p == nil:
		return fmt.Errorf("unknown process %s", task.Quote(id.Process))
	case !m.inCurrentPlan(p):
		return fmt.Errorf("process %s cannot start while the task is %s", task.Quote(id.Process), m.TaskState)
	case p.def.Final && !m.MayFinalize:
		return errors.New("leftover processes of the ordinary runs have not been killed yet")
	case m.Clearing:
		return errors.New("all processes are being killed")
	case p.live() != nil:
		return fmt.Errorf("run %s is still running", p.id(p.live()))
	case p.retired != "":
		return fmt.Errorf("process %s is %s", task.Quote(id.Process), p.retired)
	case id.Run != p.runs:
		return fmt.Errorf("the next run of process %s is %d, not %d", task.Quote(id.Process), p.runs, id.Run)
	case len(p.orphaned) > 0 && !p.def.Leave:
		return fmt.Errorf("leftover processes of run %s are still running", p.id(p.orphaned[0]))
	}
	return nil
}

// requireRunState returns an error unless the run is in the given state.
func (m *Machine) requireRunState(id task.RunID, state RunState) error {
	_, run := m.find(id)
	if run == nil {
		return fmt.Errorf("unknown run %s", id)
	}
	if run.State != state {
		return fmt.Errorf("run %s is %s, not %s", id, run.State, state)
	}
	return nil
}

// validateStop returns an error unless a Stopping or Killing record has a target, which is the
// live run or else its orphans, and is the first of its type for that target. runStopped and
// orphansStopped report whether there was one before. action is the verb for the message.
func (m *Machine) validateStop(id task.RunID, runStopped, orphansStopped func(*Run) bool, action string) error {
	_, run := m.find(id)
	switch {
	case run == nil:
		return fmt.Errorf("unknown run %s", id)
	case !run.Live() && run.Orphans == 0:
		return fmt.Errorf("run %s has no running processes", id)
	case run.Live() && runStopped(run), !run.Live() && orphansStopped(run):
		return fmt.Errorf("run %s was already %s", id, action)
	}
	return nil
}

// requireLive returns an error if the run has ended.
func (m *Machine) requireLive(id task.RunID) error {
	_, run := m.find(id)
	switch {
	case run == nil:
		return fmt.Errorf("unknown run %s", id)
	case !run.Live():
		return fmt.Errorf("run %s has already exited", id)
	}
	return nil
}

func (m *Machine) validateEnd(r Ended) error {
	if err := m.requireLive(r.RunID); err != nil {
		return err
	}
	switch r.State {
	case RunSuccess, RunFailed, RunKilled, RunLost:
		return nil
	}
	return fmt.Errorf("run %s cannot exit with non-terminal state %s", r.RunID, task.Quote(string(r.State)))
}

// validateTransition checks the records that lead to the task's end; see the diagram at head.
func (m *Machine) validateTransition(r Record) error {
	state := m.TaskState
	switch r := r.(type) {
	case Cleaning:
		if state != Active {
			return fmt.Errorf("the task is %s", state)
		}
		switch r.Result {
		case Success, Failed, Killed, Lost:
			return nil
		}
		return fmt.Errorf("invalid task result %s", task.Quote(string(r.Result)))
	case Finalizing:
		if state != StateCleaning || m.Clearing {
			return fmt.Errorf("the task is %s", state)
		}
		return m.requireNoLiveRuns()
	case Clearing:
		if state == Active || m.Clearing {
			return fmt.Errorf("the task is %s, or is already being cleared", state)
		}
		return nil
	case Cleared:
		if !m.Clearing {
			return errors.New("the task is not being cleared")
		}
		return m.requireNoLiveRuns()
	case Finished:
		isResult := r.State == m.Result || (m.Result == Success && r.State == Failed)
		if !m.Empty || m.Clearing || !isResult {
			return fmt.Errorf("the task's result is %s, and the task must be cleared after its last start", task.Quote(string(m.Result)))
		}
		return m.requireNoLiveRuns()
	}
	return fmt.Errorf("unknown record type %T", r)
}

// requireNoLiveRuns returns an error that names a live run if there is one.
func (m *Machine) requireNoLiveRuns() error {
	if m.plans[ordinary].live+m.plans[final].live == 0 {
		return nil
	}
	return fmt.Errorf("run %s is still running", m.Live()[0])
}
