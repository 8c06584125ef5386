package cluster

import (
	"strconv"
	"strings"
)

// This file is also compiled into the last release; see compare_test.go.

// countMisplaced returns the number of web's tasks whose launch has violated a constraint of their revision.
// tasks are in the order of their launches. Its caller holds Cluster.mu.
func (s scenario) countMisplaced(tasks []*Task) (count int) {
	for _, revision := range []*webRevision{s.before, &s.after, s.third} {
		if revision == nil {
			continue
		}
		for i, t := range tasks {
			isOfRevision := t.Job == webKey && hasServerVersion(t, revision.version)
			if isOfRevision && !revision.allowsHost(t.Host.Name, countSiblingsOnHost(t, tasks[:i])) {
				count++
			}
		}
	}
	return count
}

// countSiblingsOnHost returns how many other instances of its job ran on a task's host when it was launched.
func countSiblingsOnHost(t *Task, earlier []*Task) int {
	siblings := map[int]bool{}
	for _, other := range earlier {
		isSibling := other.Job == t.Job && other.Instance != t.Instance
		if isSibling && other.Host == t.Host && !hasHappened(other.ended, t.Launched) {
			siblings[other.Instance] = true
		}
	}
	return len(siblings)
}

// allowsHost reports whether a task of the revision may start on a host that runs some other instances.
func (r *webRevision) allowsHost(host string, siblings int) bool {
	if r.instances == "all" && siblings > 0 {
		return false
	}
	constraint := r.hostConstraint()
	if number, isLimit := strings.CutPrefix(constraint, "limit:"); isLimit {
		limit, _ := strconv.Atoi(number) // the scheduler has validated it
		return siblings < limit
	}
	if excluded, isNegated := strings.CutPrefix(constraint, "!"); isNegated {
		return host != excluded
	}
	return constraint == "" || constraint == host
}

// hostConstraint returns the revision's constraint on the attribute "host", or "". Scenarios have no others.
func (r *webRevision) hostConstraint() string {
	for _, field := range r.fields {
		if value, found := strings.CutPrefix(field, "constraints: {host: "); found {
			return strings.Trim(value, "'}")
		}
	}
	return ""
}
