package supervisor

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/nss"
)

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
