package jobutil

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// KeyHelp explains job keys in help texts.
const KeyHelp = `KEY is ROLE/ENVIRONMENT/NAME, for example www/prod/web, or a short name that only one job
has: NAME or ENVIRONMENT/NAME. A full key may contain the wildcards * and ?, and may start
with the cluster name. KEY/0,3-5 selects instances of a job.`

// Selector is a command-line argument that selects jobs and optionally some of their instances.
type Selector struct {
	Cluster   string // empty matches any cluster
	Pattern   string // ROLE/ENVIRONMENT/NAME, possibly with wildcards
	Instances []int  // empty means all
}

var instanceListPattern = regexp.MustCompile(`^[0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*$`)

// maxSelectedInstances limits how many instances an argument may name. No job has that many.
const maxSelectedInstances = 100_000

// ParseSelector parses [CLUSTER/]ROLE/ENVIRONMENT/NAME[/INSTANCES], where INSTANCES has the form
// 0,3-5. Its errors are usage errors.
func ParseSelector(arg string) (Selector, error) {
	var s Selector
	parts := strings.Split(arg, "/")
	if last := parts[len(parts)-1]; len(parts) > 3 && instanceListPattern.MatchString(last) {
		instances, err := parseInstances(last)
		if err != nil {
			return Selector{}, UsageErrorf("%s: %w", task.Quote(arg), err)
		}
		s.Instances = instances
		parts = parts[:len(parts)-1]
	}
	if len(parts) == 4 {
		s.Cluster, parts = parts[0], parts[1:]
	}
	if len(parts) != 3 || slices.Contains(parts, "") {
		return Selector{}, UsageErrorf("invalid job key %s: expected ROLE/ENVIRONMENT/NAME (example: www/prod/web)", task.Quote(arg))
	}
	s.Pattern = strings.Join(parts, "/")
	return s, nil
}

func parseInstances(list string) ([]int, error) {
	var instances []int
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(item, "-")
		first, err := strconv.Atoi(from)
		last := first
		if isRange && err == nil {
			last, err = strconv.Atoi(to)
		}
		if err != nil || last < first || last-first > maxSelectedInstances-len(instances) {
			return nil, fmt.Errorf("invalid instance range %s (example: 0,3-5)", item)
		}
		for offset := range last - first + 1 {
			instances = append(instances, first+offset)
		}
	}
	return instances, nil
}

// Target is a job that a selector matched.
type Target struct {
	Key       string
	Instances []int // empty means all
	Short     bool  // the argument was a short name
	Broad     bool  // the argument was a pattern that selects several jobs to change

	listed *v1.Job // the job's entry in the list from which a pattern selected it, or nil

	Revision int // the v1.Done.Revision of the change to wait for; 0 if any will do
}

// String returns the full key, followed by the selected instances.
func (t Target) String() string {
	if len(t.Instances) == 0 {
		return t.Key
	}
	return t.Key + "/" + jobs.FormatRanges(t.Instances)
}

// Filter returns the selected instances among all instances of the job. It modifies all.
func (t Target) Filter(all []v1.Instance) ([]v1.Instance, error) {
	if len(t.Instances) == 0 {
		return all, nil
	}
	selected := map[int]bool{}
	for _, i := range t.Instances {
		if i >= len(all) {
			return nil, UsageErrorf("job %s has no instance %d (valid range: 0 to %d)", t.Key, i, len(all)-1)
		}
		selected[i] = true
	}
	return slices.DeleteFunc(all, func(i v1.Instance) bool { return !selected[i.Instance] }), nil
}

// ForEachJob calls fn for each job that args select, in order. It continues after an error and
// returns all errors, with their exit statuses.
func ForEachJob(ctx context.Context, c *client.Client, args []string, fn func(Target) error) error {
	targets, err := Resolve(ctx, c, args)
	if err != nil {
		return err
	}
	return forEachTarget(targets, fn)
}

func forEachTarget(targets []Target, fn func(Target) error) error {
	var errs []error
	for _, t := range targets {
		errs = append(errs, WithExitCode(fn(t)))
	}
	return JoinDistinct(errs...)
}
