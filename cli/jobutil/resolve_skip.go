package jobutil

import (
	"context"
	"slices"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// A stopped job stays until it is removed, but a team that retired it with "job stop" does not
// expect "job restart 'www/prod/*'" to start it again weeks later. Patterns therefore skip it
// once its tasks have expired. A pattern that matches only such jobs can mean nothing else, so it
// selects them.

// A SkipFunc reports whether patterns skip a job. A nil SkipFunc skips none.
type SkipFunc func(*v1.Job) bool

// HasNoTasks reports whether a job is stopped and none of its instances has a task, not even a
// terminated one. That includes a service that is scaled to 0.
func HasNoTasks(job *v1.Job) bool { return job.State == "STOPPED" && len(job.Tasks) == 0 }

// HasExpiredTasks is like HasNoTasks, but excludes a job that is scaled to 0.
func HasExpiredTasks(job *v1.Job) bool { return HasNoTasks(job) && job.Instances > 0 }

// ResolveSkipping is like Resolve, but applies skip to each pattern.
func ResolveSkipping(ctx context.Context, c *client.Client, args []string, skip SkipFunc) ([]Target, error) {
	return resolveAll(ctx, c, args, func(ctx context.Context, c *client.Client, arg string) ([]Target, error) {
		targets, err := resolveArg(ctx, c, arg)
		return skip.apply(c, targets), err
	})
}

// apply removes the skipped jobs from the targets of one argument and reports them, unless no
// target would remain.
func (skip SkipFunc) apply(c *client.Client, targets []Target) []Target {
	isKept := func(t Target) bool { return t.listed == nil || !skip(t.listed) }
	if skip == nil || !slices.ContainsFunc(targets, isKept) {
		return targets
	}
	var kept []Target
	for _, t := range targets {
		if isKept(t) {
			kept = append(kept, t)
		} else if c.Note != nil {
			c.Note("skipping %s, which is stopped and has no tasks; to include it, specify its key", t.Key)
		}
	}
	return kept
}
