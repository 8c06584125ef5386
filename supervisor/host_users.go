package supervisor

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"reflect"
	"slices"

	"github.com/dewarhq/dewar/internal/nss"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// hostUsers holds the IDs of a task's users, by name. A lookup in a directory can hang for seconds,
// so the loop waits for one only before the task starts. Each restart of a process then repeats
// the lookup in the background.
type hostUsers struct {
	hasDirectory bool // at the last lookup

	resolved map[string]*sandbox.ResolvedUser
	outages  map[string]error                 // for users that have no IDs because a directory is unavailable
	saved    map[string]*sandbox.ResolvedUser // the content of the users file

	liveGroups *userns.IDs // the group map that an earlier supervisor's runs have fixed, or nil
}

// userLookup is the result of a lookup that precedes a run.
type userLookup struct {
	run  task.RunID
	name string
	user sandbox.ResolvedUser
	err  error
}

func newHostUsers() *hostUsers {
	return &hostUsers{resolved: make(map[string]*sandbox.ResolvedUser), outages: make(map[string]error)}
}

// detectDirectory updates and returns hasDirectory.
func (h *hostUsers) detectDirectory() bool {
	h.hasDirectory = nss.HasDirectory()
	return h.hasDirectory
}

// hostUser returns a user's IDs on the host.
func (l *launchedTask) hostUser(name string) (sandbox.User, error) {
	if u := l.users.resolved[name]; u != nil {
		return u.User, nil
	}
	if err := l.users.outages[name]; err != nil {
		return sandbox.User{}, err
	}
	u, err := sandbox.ResolveUser(name, l.users.saved[name])
	l.users.update(name, u, err)
	return u.User, err
}

// update records the result of a lookup. A running task keeps a user that has been deleted or
// renumbered, because that uid owns its files.
func (h *hostUsers) update(name string, u sandbox.ResolvedUser, err error) {
	delete(h.outages, name)
	switch old := h.resolved[name]; {
	case errors.As(err, new(*nss.UnavailableError)):
		h.outages[name] = err
	case err == nil && (old == nil || old.UID == u.UID):
		h.resolved[name] = &u
	}
}

// shellVariable returns a process's SHELL, or "". Without it, bash looks up its user before it runs a
// cmdline or a check, and hangs if the directory does.
func (l *launchedTask) shellVariable(p *task.Process) string {
	if !l.users.hasDirectory || l.hasOwnRoot(p) {
		return ""
	}
	return sandbox.Shell
}

// resolveUsers looks up the users of a task that is about to start. A task that has started
// continues with the IDs that it had under the previous supervisor.
func (t taskContext) resolveUsers() {
	users := t.launch.users
	users.detectDirectory()
	var err error
	if users.saved, err = sandbox.ReadUsers(t.config.Dir); err != nil {
		t.config.logf("%v", err)
	}
	if t.machine.HasStarted() {
		maps.Copy(users.resolved, users.saved)
		users.liveGroups = t.liveGroupMap()
	}
	for _, p := range slices.Concat([]task.Process{{}}, t.launch.Task.Processes) {
		_, _ = t.launch.hostUser(cmp.Or(p.User, t.launch.User)) // each run reports the error
	}
	for _, s := range t.launch.Task.Storage {
		_, _ = t.launch.hostUser(cmp.Or(s.User, t.launch.User)) // only to store the IDs for the next start
	}
	t.saveUsers()
}

// saveUsers stores the IDs if they have changed and an outage could hide them.
func (t taskContext) saveUsers() {
	users := t.launch.users
	all := make(map[string]*sandbox.ResolvedUser)
	maps.Copy(all, users.saved)
	maps.Copy(all, users.resolved)
	if reflect.DeepEqual(all, users.saved) || (users.saved == nil && !users.hasDirectory) {
		return
	}
	if err := sandbox.WriteUsers(t.config.Dir, all, safefile.Durability(t.launch.Sync)); err != nil {
		t.config.logf("%v", err)
		return
	}
	users.saved = all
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

// updateMissingGroups repeats reportMissingGroups, unless the first report is still to come.
func (cg *taskCgroups) updateMissingGroups() {
	if cg.created {
		cg.reportMissingGroups()
	}
}

// reportMissingGroups reports the users that were looked up during an outage, or whose groups could
// not all be mapped.
func (cg *taskCgroups) reportMissingGroups() {
	var found []cgroup.Unapplied
	add := func(user, reason string) {
		found = append(found, cgroup.Unapplied{Resource: cgroup.Resource("groups of user " + user), Reason: reason, Partial: true})
	}
	users := cg.launch.users.resolved
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if u := users[name]; u != nil && len(u.Unavailable) > 0 {
			outage := &nss.UnavailableError{Sources: u.Unavailable}
			add(u.Name, outage.Error()+", so its groups are missing until a restart")
		}
	}
	if private := cg.launch.private; private != nil {
		for _, name := range slices.Sorted(maps.Keys(private.unmapped)) {
			add(name, private.unmapped[name].Error())
		}
	}
	cg.setUnapplied("users", found)
}
