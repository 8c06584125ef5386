package taskdir

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/dewarhq/dewar/task"
)

// A generated ID begins with the name of its task, so the name of a missing task can be a prefix
// of another task's ID: "shop" is one of shop-db-20270104-101500-k3fd. Scripts may also abbreviate
// IDs, so only the prefixes that end where a name typically ends count as names.

// prefixKind describes how a query relates to a task whose ID begins with it.
type prefixKind int

const (
	// plainPrefix cannot be mistaken for a name: "shop-", "shop-db-2027", or any prefix of an
	// ID that Dewar has not generated from the name.
	plainPrefix prefixKind = iota

	// abbreviation ends before a letter: "sh", or "web" for webhook.
	abbreviation

	// otherName ends in a letter or digit, before a separator or a digit: "shop" for shop-db,
	// "pr-1" for pr-12, or "web-2" for web.
	otherName
)

// namesIfMistaken returns the sorted names of tasks, whose IDs begin with query, if query is an
// otherName for all of them. Otherwise it returns nil.
func namesIfMistaken(query string, tasks []TaskRef) []string {
	var names []string
	for _, ref := range tasks {
		if classifyPrefix(query, ref) != otherName {
			return nil
		}
		names = append(names, cmp.Or(ref.readName(), ref.ID))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// classifyPrefix returns the kind of prefix, which must be a proper, nonempty prefix of ref.ID.
func classifyPrefix(prefix string, ref TaskRef) prefixKind {
	stem := stemOf(ref.ID)
	name := ref.readName()
	switch {
	case stem == "" || ContainerOf(ref.Dir) != nil:
		return plainPrefix
	case name == "" && prefix == stem: // the task's own name, which is known only from its ID
		return plainPrefix
	case name != "" && !comesFromName(prefix, stem, name): // a user chose the ID
		return plainPrefix
	case len(prefix) >= len(stem)+len("-2006"):
		return plainPrefix
	}
	last := rune(prefix[len(prefix)-1])
	next := rune(ref.ID[len(prefix)])
	switch {
	case !unicode.IsLetter(last) && !unicode.IsDigit(last):
		return plainPrefix
	case unicode.IsLetter(next):
		return abbreviation
	}
	return otherName
}

// comesFromName reports whether the part of an ID's stem that prefix covers is derived from the
// task's name. The rest may differ, because an ID is generated before variables such as
// {{task.instance}} are expanded in the name.
func comesFromName(prefix, stem, name string) bool {
	nameStem := stemOf(task.NewID(name, time.Time{}, 0))
	return nameStem == stem || strings.HasPrefix(nameStem, prefix)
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
