package supervisor

import (
	"os"

	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// findStale finds runs that have a status and are unknown to the journal: the journal
// has lost its end, which may happen when the machine crashes. What these runs have
// left is killed before anything is started. When the machine comes to such a run, it
// is not started a second time: its status says how it ended, or it is lost.
func (s *supervisor) findStale(known map[task.RunID]client.Run) []orphanedRun {
	s.stale = make(map[task.RunID]bool)
	if _, err := os.Stat(s.Dir.Runs()); err != nil {
		return nil // nothing was ever started
	}
	var gone []orphanedRun
	for i := range s.launch.Task.Processes {
		id := task.RunID{Process: s.launch.Task.Processes[i].Name}
		if state, ok := s.machine.Process(id.Process); ok {
			id.Run = state.Runs
		}
		for ; ; id.Run++ {
			if _, err := os.Lstat(s.Dir.Run(id)); err != nil {
				break // if this is no directory, every status is an error, and the loop would not end
			}
			status, found, err := s.status(id)
			if !found && err == nil {
				break
			}
			s.stale[id] = true
			s.log("%s has a status, but is not in the journal: the journal has lost its end", id)
			if _, ok := known[id]; !ok {
				gone = append(gone, orphanedRun{id, status, func() {}})
			}
		}
	}
	return gone
}
