package jobutil

import (
	"context"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// maxListedCandidates limits the keys in the error for an ambiguous name.
const maxListedCandidates = 20

// Resolve returns the jobs that args select. Each argument is a Selector or a short name: NAME or
// ENVIRONMENT/NAME, optionally followed by /INSTANCES. A short name must match exactly one job.
// Resolve does not check that a job with a full key exists; the next request reports that.
func Resolve(ctx context.Context, c *client.Client, args []string) ([]Target, error) {
	return resolveAll(ctx, c, args, resolveArg)
}

func resolveAll(ctx context.Context, c *client.Client, args []string, resolve func(context.Context, *client.Client, string) ([]Target, error)) ([]Target, error) {
	var targets []Target
	for _, arg := range args {
		matches, err := resolve(ctx, c, arg)
		if err != nil {
			return nil, err
		}
		targets = append(targets, matches...)
	}
	return targets, nil
}

// ResolveOne is Resolve for an argument that must select exactly one job.
func ResolveOne(ctx context.Context, c *client.Client, arg string) (Target, error) {
	targets, err := resolveArg(ctx, c, arg)
	if err != nil {
		return Target{}, err
	}
	if len(targets) > 1 {
		return Target{}, ambiguousError(arg, targets)
	}
	return targets[0], nil
}

// ResolveJobOrTask is like ResolveOne, but also accepts a task ID. It then returns the task with its
// job; otherwise the task is nil.
func ResolveJobOrTask(ctx context.Context, c *client.Client, arg string) (Target, *v1.Task, error) {
	target, err := ResolveOne(ctx, c, arg)
	if err != nil && cmdio.ExitCode(err) != cmdio.ExitSystem && !strings.Contains(arg, "/") {
		if t, taskErr := c.Task(ctx, arg); taskErr == nil {
			return Target{Key: t.Job}, t, nil
		}
	}
	return target, nil, err
}

// ResolveSelector is like ParseSelector, but replaces a short name with the key of its job. It does
// not expand wildcards.
func ResolveSelector(ctx context.Context, c *client.Client, arg string) (Selector, error) {
	if !mayBeShortName(arg) {
		return ParseSelector(arg)
	}
	t, err := ResolveOne(ctx, c, arg)
	return Selector{Pattern: t.Key, Instances: t.Instances}, err
}

func resolveArg(ctx context.Context, c *client.Client, arg string) ([]Target, error) {
	if !mayBeShortName(arg) {
		return resolveFullKey(ctx, c, arg)
	}
	jobs, err := c.ListJobs(ctx, "")
	if err != nil {
		return nil, WithExitCode(err)
	}
	t, err := MatchName(arg, keysOf(jobs))
	if err != nil {
		return nil, err
	}
	return []Target{t}, nil
}

// resolveFullKey returns the jobs that a Selector matches.
func resolveFullKey(ctx context.Context, c *client.Client, arg string) ([]Target, error) {
	s, err := ParseSelector(arg)
	if err != nil {
		return nil, err
	}
	if s.Cluster == "" && !hasWildcards(s.Pattern) {
		return []Target{{Key: s.Pattern, Instances: s.Instances}}, nil
	}
	matches, err := c.ListJobs(ctx, s.Pattern)
	if err != nil {
		return nil, WithExitCode(err)
	}
	var targets []Target
	for _, job := range matches {
		if s.Cluster == "" || s.Cluster == job.Cluster {
			targets = append(targets, Target{Key: job.Key, Instances: s.Instances, listed: &job})
		}
	}
	if len(targets) == 0 {
		return nil, UsageErrorf("no job matches %s", task.Quote(arg))
	}
	return targets, nil
}

func hasWildcards(pattern string) bool { return strings.ContainsAny(pattern, `*?[\`) }

// mayBeShortName reports whether the meaning of arg depends on which jobs exist. That includes
// prod/web/0, which is either a full key or ENVIRONMENT/NAME/INSTANCES.
func mayBeShortName(arg string) bool {
	parts := strings.Split(arg, "/")
	if hasWildcards(arg) || slices.Contains(parts, "") {
		return false
	}
	return len(parts) < 3 || len(parts) == 3 && instanceListPattern.MatchString(parts[2])
}

// MatchName returns the one job among keys that a short name selects. A job's name may look like a
// list of instances, so the whole argument is tried as a name first. An argument with three parts
// that matches nothing is returned as a full key.
func MatchName(arg string, keys []string) (Target, error) {
	name := arg
	matches := matchSuffix(name, keys, nil)
	if i := strings.LastIndex(arg, "/"); len(matches) == 0 && i >= 0 && instanceListPattern.MatchString(arg[i+1:]) {
		instances, err := parseInstances(arg[i+1:])
		name = arg[:i]
		matches = matchSuffix(name, keys, instances)
		if err != nil && len(matches) > 0 {
			return Target{}, UsageErrorf("%s: %w", task.Quote(arg), err)
		}
	}
	switch {
	case len(matches) == 1:
		return matches[0], nil
	case len(matches) > 1:
		return Target{}, ambiguousError(name, matches)
	case strings.Count(arg, "/") == 2:
		return Target{Key: arg}, nil
	}
	return Target{}, unknownNameError(name, keys)
}

// matchSuffix returns a target for each key that equals name or ends in /name.
func matchSuffix(name string, keys []string, instances []int) []Target {
	var matches []Target
	for _, key := range keys {
		if strings.HasSuffix("/"+key, "/"+name) {
			matches = append(matches, Target{Key: key, Instances: instances, Short: key != name})
		}
	}
	return matches
}

func ambiguousError(arg string, matches []Target) error {
	var list strings.Builder
	for _, t := range matches[:min(len(matches), maxListedCandidates)] {
		list.WriteString("\n  " + t.Key)
	}
	if more := len(matches) - maxListedCandidates; more > 0 {
		list.WriteString("\n  and " + text.Count(more, "more job"))
	}
	return UsageErrorf("%s matches %d jobs; specify one of them:%s", task.Quote(arg), len(matches), list.String())
}

func unknownNameError(name string, keys []string) error {
	var names []string
	for _, key := range keys {
		if strings.HasPrefix(key, name+"/") {
			pattern := name + strings.Repeat("/*", 2-strings.Count(name, "/"))
			return UsageErrorf("no job is named %s; to select all jobs whose keys start with it, use '%s'", task.Quote(name), pattern)
		}
		names = append(names, shortNames(key)...)
	}
	if nearest := task.Nearest(name, names); nearest != "" {
		return UsageErrorf("no job is named %s; did you mean %s?", task.Quote(name), nearest)
	}
	return UsageErrorf(`no job is named %s; see "dewar job list"`, task.Quote(name))
}

// shortNames returns NAME and ENVIRONMENT/NAME for a job key.
func shortNames(key string) []string {
	_, withEnvironment, _ := strings.Cut(key, "/")
	_, name, _ := strings.Cut(withEnvironment, "/")
	return []string{name, withEnvironment}
}

func keysOf(jobs []v1.Job) []string {
	keys := make([]string, len(jobs))
	for i, job := range jobs {
		keys[i] = job.Key
	}
	return keys
}

// ListPattern returns the pattern of all jobs that arg matches. Unlike in Resolve, a short name
// need not be unique.
func ListPattern(arg string) (string, error) {
	if slashes := strings.Count(arg, "/"); slashes < 2 && mayBeShortName(arg) {
		return strings.Repeat("*/", 2-slashes) + arg, nil
	}
	s, err := ParseSelector(arg)
	return s.Pattern, err
}
