package supervisor

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/nss"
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

func newHostUsers() *hostUsers {
	return &hostUsers{resolved: make(map[string]*sandbox.ResolvedUser), outages: make(map[string]error)}
}

// detectDirectory updates and returns hasDirectory.
func (h *hostUsers) detectDirectory() bool {
	h.hasDirectory = nss.HasDirectory()
	return h.hasDirectory
}

// lookup returns a user's IDs on the host, and remembers them.
func (h *hostUsers) lookup(name string) (sandbox.User, error) {
	if u := h.resolved[name]; u != nil {
		return u.User, nil
	}
	if err := h.outages[name]; err != nil {
		return sandbox.User{}, err
	}
	u, err := sandbox.ResolveUser(name, h.saved[name])
	h.update(name, u, err)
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
		_, _ = users.lookup(cmp.Or(p.User, t.launch.User)) // each run reports the error
	}
	for _, s := range t.launch.Task.Storage {
		_, _ = users.lookup(cmp.Or(s.User, t.launch.User)) // only to store the IDs for the next start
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
