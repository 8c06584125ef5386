package place

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// excluded reports whether agents with these attributes are dedicated to other jobs.
func (n *Need) excluded(attributes []*attributeValue) bool {
	dedicated := false
	for t := range of(attributes, task.Dedicated) {
		if n.asks(t.value) {
			return false
		}
		dedicated = true
	}
	return dedicated
}

// met reports whether agents with these attributes satisfy the constraint. It does not check
// the number of a limit.
func (c *Constraint) met(attributes []*attributeValue) bool {
	for t := range of(attributes, c.Attribute) {
		if c.Limit > 0 || slices.Contains(c.Values, t.value) {
			return !c.Not
		}
	}
	return c.Not
}

// asks reports whether the need asks for agents with this value of the attribute
// dedicated.
func (n *Need) asks(dedicated string) bool {
	role, _, _ := strings.Cut(dedicated, "/")
	return (role == "*" || role == n.Role) && slices.ContainsFunc(n.Constraints, func(c Constraint) bool {
		return c.Attribute == task.Dedicated && slices.Contains(c.Values, dedicated)
	})
}
