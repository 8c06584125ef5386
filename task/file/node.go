package file

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

type nodeKind string

const (
	object nodeKind = "a map"
	list   nodeKind = "a list"
	scalar nodeKind = "a scalar"
	null   nodeKind = "null"
)

type position struct{ line, col int }

// node is one value of a YAML or JSON file.
type node struct {
	kind   nodeKind
	pos    position
	text   string   // of a scalar
	block  bool     // a literal block scalar, whose lines start on the next line of the file
	fields []member // of an object, in the order of the file; keys are unique
	items  []*node  // of a list
}

type member struct {
	key   string
	pos   position
	value *node
}

func (n *node) field(key string) *member {
	for i := range n.fields {
		if n.fields[i].key == key {
			return &n.fields[i]
		}
	}
	return nil
}

// member returns the value that one step leads to, if it exists.
func (n *node) member(step any) (*node, bool) {
	switch step := step.(type) {
	case int:
		if n.kind == list && step < len(n.items) {
			return n.items[step], true
		}
	case string:
		if m := n.field(step); m != nil {
			return m.value, true
		}
	}
	return nil, false
}

// positionOf returns the position of the value at a path. If it is missing, that is the
// position of the innermost object that exists.
func (n *node) positionOf(path task.Path) position { return n.follow(path).pos }

// follow returns the value at a path, or its innermost ancestor that exists.
func (n *node) follow(path task.Path) *node {
	for _, step := range path {
		next, ok := n.member(step)
		if !ok {
			break
		}
		n = next
	}
	return n
}

// has reports whether there is a value at a path.
func (n *node) has(path task.Path) bool {
	for _, step := range path {
		next, ok := n.member(step)
		if !ok {
			return false
		}
		n = next
	}
	return true
}

// singleFieldMap returns a map with one field.
func singleFieldMap(pos position, key string, value *node) *node {
	return &node{kind: object, pos: pos, fields: []member{{key, pos, value}}}
}

// add adds a field before the last one, which is the task or its processes.
func (n *node) add(key string, value *node) {
	n.fields = slices.Insert(n.fields, max(0, len(n.fields)-1), member{key, value.pos, value})
}

// remove deletes a field and returns it, or nil if there is none.
func (n *node) remove(key string) *member {
	for i, m := range n.fields {
		if m.key == key {
			n.fields = slices.Delete(n.fields, i, i+1)
			return &m
		}
	}
	return nil
}

// lookup returns the value that the keys lead to, or nil.
func (n *node) lookup(keys ...string) *node {
	for _, key := range keys {
		m := n.field(key)
		if m == nil {
			return nil
		}
		n = m.value
	}
	return n
}

// listItems returns the items of the list in a field.
func (n *node) listItems(key string) []*node {
	if list := n.lookup(key); list != nil {
		return list.items
	}
	return nil
}

// textOr returns the text of a field, or fallback if the field is absent.
func (n *node) textOr(key, fallback string) string {
	if value := n.lookup(key); value != nil {
		return value.text
	}
	return fallback
}

// contains reports whether a scalar in or below n contains text.
func (n *node) contains(text string) bool {
	return strings.Contains(n.text, text) ||
		slices.ContainsFunc(n.items, func(i *node) bool { return i.contains(text) }) ||
		slices.ContainsFunc(n.fields, func(m member) bool { return m.value.contains(text) })
}

// isZero reports whether an Aurora value is empty, 0, false or null.
func (n *node) isZero() bool {
	return len(n.fields)+len(n.items) == 0 && slices.Contains([]string{"", "0", "false", "null"}, n.text)
}

func (m *member) String() string {
	if m.value.kind == scalar {
		return m.key + ": " + m.value.text
	}
	return m.key
}
