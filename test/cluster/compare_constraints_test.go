package cluster

import (
	"regexp"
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

// hostConstraintField matches the only form of constraints that allowsHost can judge.
var hostConstraintField = regexp.MustCompile(`^constraints: \{host: '?(limit:\d+|!?host\d+)'?\}$`)

// hostConstraint returns the revision's constraint on the attribute "host", or "" if it has none. It panics
// for constraints in any other form, whose violations would otherwise go uncounted.
func (r *webRevision) hostConstraint() string {
	for _, field := range r.fields {
		if !strings.Contains(field, "constraints") {
			continue
		}
		match := hostConstraintField.FindStringSubmatch(field)
		if match == nil {
			panic("the comparison cannot judge " + field)
		}
		return match[1]
	}
	return ""
}
