package place

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// excluded reports whether agents with these attributes are dedicated to other jobs: they have the
// dedicated attribute, and n requests none of its values.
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

// matches reports whether agents with these attributes satisfy the constraint. A limit requires
// only that the attribute is set; the caller checks the number of siblings.
func (c *Constraint) matches(attributes []*attributeValue) bool {
	for v := range filterAttribute(attributes, c.Attribute) {
		if c.Limit > 0 || slices.Contains(c.Values, v.value) {
			return !c.Not
		}
	}
	return c.Not
}

// requestsDedicated reports whether n has a constraint that names this value of the dedicated
// attribute, and may use it. The value starts with the role whose jobs may do so, or with "*".
func (n *Need) requestsDedicated(dedicated string) bool {
	role, _, _ := strings.Cut(dedicated, "/")
	return (role == "*" || role == n.Role) && slices.ContainsFunc(n.Constraints, func(c Constraint) bool {
		return c.Attribute == task.Dedicated && !c.Not && slices.Contains(c.Values, dedicated)
	})
}
