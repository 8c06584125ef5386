package jobutil

import (
	"context"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// ResolveForChange is Resolve for a command that changes jobs. If the token is limited to job roles,
// a wildcard selects only their jobs.
func ResolveForChange(ctx context.Context, c *client.Client, args []string) ([]Target, error) {
	return ResolveForChangeSkipping(ctx, c, args, nil)
}

// ResolveForChangeSkipping is like ResolveForChange, but applies skip to each pattern.
func ResolveForChangeSkipping(ctx context.Context, c *client.Client, args []string, skip SkipFunc) ([]Target, error) {
	return resolveAll(ctx, c, args, func(ctx context.Context, c *client.Client, arg string) ([]Target, error) {
		targets, err := resolveOwnJobs(ctx, c, arg)
		targets = skip.apply(c, targets)
		for i := range targets {
			targets[i].Broad = len(targets) > 1
		}
		return targets, err
	})
}

func resolveOwnJobs(ctx context.Context, c *client.Client, arg string) ([]Target, error) {
	targets, err := resolveArg(ctx, c, arg)
	if err != nil || !hasWildcards(arg) {
		return targets, err
	}
	identity, err := c.Identity(ctx)
	if err != nil {
		return nil, WithExitCode(err)
	}
	if len(identity.JobRoles) == 0 {
		return targets, nil
	}
	matched, roles := len(targets), strings.Join(identity.JobRoles, ", ")
	targets = slices.DeleteFunc(targets, func(t Target) bool {
		role, _, _ := strings.Cut(t.Key, "/")
		return !slices.Contains(identity.JobRoles, role)
	})
	if len(targets) == 0 {
		return nil, UsageErrorf("permission denied: token %s is limited to the jobs of %s, and %s matches none of them", identity.Name, roles, task.Quote(arg))
	}
	if skipped := matched - len(targets); skipped > 0 && c.Note != nil {
		c.Note("skipping %s of other roles: token %s is limited to the jobs of %s", text.Count(skipped, "job"), identity.Name, roles)
	}
	return targets, nil
}
