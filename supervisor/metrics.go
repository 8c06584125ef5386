package supervisor

import (
	"errors"
	"path/filepath"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/metrics"
)

// metricsRenderer returns a function that renders the task's metrics under the same names as
// the observer. The function reads the kernel's counters and runs outside the loop.
func (s *supervisor) metricsRenderer() renderFunc {
	state := s.machine.State()
	ended := s.machine.TaskState.IsTerminal()
	agent := s.Callbacks.Agent
	health := s.machine.Health()
	boot := now().Boot
	place := s.cgroups.place()
	dir := s.Dir
	launch := s.launch.Launch
	return func() []byte {
		var text metrics.Text
		t := metrics.Task{ID: filepath.Base(string(dir)), State: &state, Health: health, Now: boot, Finished: ended, Supervised: !ended, Report: text.Add}
		t.ReportInfo(&launch)
		t.ReportState()
		t.ReportHealth()
		t.ReportProcesses()
		used, counted, err := sandbox.ReadDiskUsage(dir)
		if counted {
			t.ReportDisk(used)
		}
		if place != nil && !ended {
			err = errors.Join(err, t.ReportUsage(&launch, *place))
		}
		if err != nil {
			text.Add(metrics.Trouble, 1, t.ID, "uncounted")
		}
		if agent != nil {
			t.ReportAgent(agent())
		}
		return text.Bytes()
	}
}

// metricsRenderer reports only the task's identity and its quarantine, because the readable data
// does not reflect its real state.
func (q *quarantinedTask) metricsRenderer() renderFunc {
	launch := q.launch.Launch
	return func() []byte {
		var text metrics.Text
		t := metrics.Task{ID: filepath.Base(string(q.Dir)), Report: text.Add}
		t.ReportInfo(&launch)
		text.Add(metrics.Trouble, 1, t.ID, "quarantine")
		return text.Bytes()
	}
}
