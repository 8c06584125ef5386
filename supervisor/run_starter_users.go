package supervisor

import (
	"cmp"
	"os"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

// userLookup is the result of a lookup that precedes a run.
type userLookup struct {
	run  task.RunID
	name string
	user sandbox.ResolvedUser
	err  error
}

// refreshUser looks up the user of a restarted process again, so that the new run has the current
// groups. It returns false while the lookup is in progress; its result arrives on s.lookups.
func (s *runStarter) refreshUser(id task.RunID) (done bool) {
	name := cmp.Or(s.launch.processes[id.Process].User, s.launch.User)
	previous := cmp.Or(s.launch.users.resolved[name], s.launch.users.saved[name])
	canChange := os.Geteuid() == 0 || previous == nil // only root can set groups
	if done, begun := s.refreshed[id]; begun {
		return done
	}
	if id.Run == 0 || !canChange {
		return true
	}
	lookup := func() userLookup {
		u, err := sandbox.ResolveUser(name, previous)
		return userLookup{run: id, name: name, user: u, err: err}
	}
	if !s.launch.users.detectDirectory() {
		s.applyLookup(lookup())
		return true
	}
	s.refreshed[id] = false
	results := s.lookups
	closed := s.lifetime.Done()
	go func() { // nothing waits for it, because an outage must not delay the end of the task
		select {
		case results <- lookup():
		case <-closed:
		}
	}()
	return false
}

// finishLookup applies a result from s.lookups, and arranges for its run to start.
func (s *runStarter) finishLookup(result userLookup) {
	s.applyLookup(result)
	if _, waiting := s.refreshed[result.run]; waiting {
		s.refreshed[result.run] = true
		s.retry.Reset(0)
	}
}

func (s *runStarter) applyLookup(result userLookup) {
	s.launch.users.update(result.name, result.user, result.err)
	if private := s.launch.private; private != nil && result.err == nil {
		private.keepGroups(result.run.Process, result.user.Groups)
	}
	s.saveUsers()
	s.cgroups.updateMissingGroups()
}
