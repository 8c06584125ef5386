package doctor

import (
	"context"

	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
)

// checkLogout reports whether a logout stops the tasks that this process would start.
func checkLogout(ctx context.Context) []Fact {
	const name = "logout"
	logout, err := scope.CheckLogout(ctx)
	switch {
	case err != nil: // logind is not running, or does not manage the user
		return nil
	case logout != nil:
		return []Fact{warnFact(name, "tasks are "+logout.Effect, logout.Remedy)}
	}
	return []Fact{okFact(name, "tasks keep running after a logout")}
}
