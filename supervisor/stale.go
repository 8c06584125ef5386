package supervisor

import (
	"os"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

// findStale finds runs that have a status but are unknown to the journal, whose tail can be
// lost in a host crash. Their remaining processes are killed before anything starts. When the
// machine reaches such a run, it is not started again: its status supplies the result, or it is
// lost.
func (s *supervisor) findStale(known map[task.RunID]client.Run) []shimlessRun {
	s.stale = make(map[task.RunID]bool)
	if _, err := os.Stat(s.Dir.Runs()); err != nil {
		return nil // nothing was ever started
	}
	var shimless []shimlessRun
	for i := range s.launch.Task.Processes {
		id := task.RunID{Process: s.launch.Task.Processes[i].Name}
		if state, ok := s.machine.Process(id.Process); ok {
			id.Run = state.Runs
		}
		for ; ; id.Run++ {
			if _, err := os.Lstat(s.Dir.Run(id)); err != nil {
				break // if the path is not a directory, every read fails and the loop would never stop
			}
			status, found, err := s.readStatus(id)
			if !found && err == nil {
				break
			}
			s.stale[id] = true
			s.logf("%s has a status but is not in the journal, so the journal was truncated", id)
			if _, ok := known[id]; !ok {
				shimless = append(shimless, shimlessRun{id, status, func() {}})
			}
		}
	}
	return shimless
}
