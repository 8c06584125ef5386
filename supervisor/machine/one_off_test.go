package machine

import (
	"testing"

	"github.com/dewarhq/dewar/task"
)

// A restore that a shutdown has interrupted must not run again at boot, without its caller.
func TestShutdownDoesNotResumeOneOff(t *testing.T) {
	for _, oneOff := range []bool{false, true} {
		p := task.DefaultProcess()
		p.Name = "restore"
		m := NewForLaunch(&task.Launch{Task: task.Task{Processes: []task.Process{p}}, OneOff: oneOff})
		for _, r := range []Record{Created{Format: JournalFormat}, KillRequested{Shutdown: true}} {
			if err := m.Apply(second(1), r); err != nil {
				t.Fatal(err)
			}
		}
		if resumes := m.Kill.forShutdown(); resumes == oneOff {
			t.Errorf("OneOff is %v, and resuming is %v", oneOff, resumes)
		}
	}
}
