package taskdir

import (
	"slices"
	"strings"
	"time"
)

// A generated ID begins with the name of its task, so the name of a missing task can be a prefix of
// another task's ID: "web" is one of webhook-20270104-101500-k3fd. The same goes for IDs that users or
// frameworks choose, such as pr-1 and pr-12. A command that changes a task or waits for it therefore accepts
// only a prefix that no task is likely to be called: one that reaches the year in a generated ID.

// isSafePrefix reports whether prefix, with which the task's ID begins, cannot be meant for another task.
func (r TaskRef) isSafePrefix(prefix string) bool {
	stem := stemOf(r.ID)
	if stem == "" {
		return false
	}
	isOwnName := prefix == stem && r.readName() == "" // an unreadable task has its name only in its ID
	return isOwnName || len(prefix) >= len(stem)+len("-2006")
}

// completions returns, in order, what to write instead of a prefix of the tasks' IDs: a task's name if
// that begins with the prefix too, and otherwise its ID.
func completions(prefix string, tasks []TaskRef) []string {
	var all []string
	for _, ref := range tasks {
		if name := ref.readName(); strings.HasPrefix(name, prefix) {
			all = append(all, name)
		} else {
			all = append(all, ref.ID)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// stemOf returns the stem of a result of task.NewID: the task's name, reduced to the characters
// and the length that an ID allows. It returns "" for an ID of another form.
func stemOf(id string) string {
	const layout = "-20060102-150405-"
	const randomLength = 4
	timeEnd := len(id) - randomLength
	timeStart := timeEnd - len(layout)
	if timeStart < 0 {
		return ""
	}
	if _, err := time.Parse(layout, id[timeStart:timeEnd]); err != nil {
		return ""
	}
	return id[:timeStart]
}
