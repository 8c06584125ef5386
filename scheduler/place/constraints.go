package place

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// excluded reports whether agents with these attributes are dedicated to other jobs.
func (n *Need) excluded(attributes []*attributeValue) bool {
	dedicated := false
	for v := range filterAttribute(attributes, task.Dedicated) {
		if n.requestsDedicated(v.value) {
			return false
		}
		dedicated = true
	}
	return dedicated
}

// matches reports whether agents with these attributes satisfy the constraint. It does not
// check the task count of a limit.
func (c *Constraint) matches(attributes []*attributeValue) bool {
	for v := range filterAttribute(attributes, c.Attribute) {
		if c.Limit > 0 || slices.Contains(c.Values, v.value) {
			return !c.Not
		}
	}
	return c.Not
}

// requestsDedicated reports whether n requests agents with the given value of the dedicated
// attribute.
func (n *Need) requestsDedicated(dedicated string) bool {
	role, _, _ := strings.Cut(dedicated, "/")
	return (role == "*" || role == n.Role) && slices.ContainsFunc(n.Constraints, func(c Constraint) bool {
		return c.Attribute == task.Dedicated && !c.Not && slices.Contains(c.Values, dedicated)
	})
}
