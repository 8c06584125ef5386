package supervisor

import (
	"errors"
	"io/fs"
	"os"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// confirmDeployment removes the task's undo file when the task is ready for the first time. The command
// that deploys the task does so too, but it may have been killed, and a reboot weeks later must not
// bring the replaced task back.
func (s *supervisor) confirmDeployment() {
	s.readyDue = 0
	if !s.undoPending || !s.attached {
		return
	}
	boot := now().Boot
	health := s.machine.Health()
	if !health.At(boot).Ready && s.machine.Result != machine.Success {
		s.readyDue = health.NextChange(boot)
		return
	}
	s.undoPending = false
	if err := s.journal.Sync(); err != nil { // or a host crash could repeat the steps
		s.logf("%v", err)
	}
	if err := os.Remove(s.launch.UndoFile(s.Dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.logf("a reboot may undo the task's deployment: %v", err)
	}
}
