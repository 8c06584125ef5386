package supervisor

import (
	"errors"
	"io/fs"
	"os"
	"sync"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// A task that replaces another one begins with an undo file (see launch.Undo). The supervisor removes
// it when the task is ready for the first time. The command that deploys the task does so too, but it
// may have been killed, and a reboot weeks later must not bring the replaced task back.
//
// From then on, a host crash resumes this task and does not repeat its steps. So the steps' files
// reach the disk first, then the journal, and then the undo file is removed.

// deployment is the progress toward removing the undo file.
type deployment struct {
	unconfirmed bool  // the supervisor has yet to remove the file
	readyDue    int64 // boot time at which the task may become ready without a record; 0 if never

	synced chan error // receives the result of syncing the steps' files; nil until that has begun
	wg     sync.WaitGroup
}

// advanceDeployment confirms the deployment of a task that is ready or has succeeded, or begins the
// sync that must precede that.
func (s *supervisor) advanceDeployment() {
	d := &s.deployment
	d.readyDue = 0
	if !d.unconfirmed || !s.attached {
		return
	}
	if s.machine.Result == machine.Success && !s.machine.ResultDependsOnFinals() { // nothing will run that needs the files
		s.confirmDeployment()
		return
	}
	if d.synced != nil {
		return
	}
	boot := now().Boot
	if health := s.machine.Health(); !health.At(boot).Ready {
		d.readyDue = health.NextChange(boot)
		return
	}
	if state := s.machine.State(); len(state.FinishedSteps()) == 0 {
		s.confirmDeployment()
		return
	}
	d.synced = make(chan error, 1)
	storage := s.launch.Task.Storage
	d.wg.Go(func() { d.synced <- sandbox.Sync(s.Dir, storage) })
}

// handleStepsSynced confirms the deployment, unless the task has failed or been stopped meanwhile. An
// undo may then be in progress, which needs the file.
func (s *supervisor) handleStepsSynced(err error) {
	if err != nil {
		s.logf("a host crash may lose the files that the steps have written: %v", err)
	}
	if s.machine.TaskState == machine.Active && s.machine.Kill == nil {
		s.confirmDeployment()
	}
}

func (s *supervisor) confirmDeployment() {
	s.deployment.unconfirmed = false
	if err := s.journal.Sync(); err != nil { // or a host crash could repeat the steps
		s.logf("%v", err)
	}
	if err := os.Remove(s.launch.UndoFile(s.Dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.logf("a reboot may undo the task's deployment: %v", err)
	}
}
