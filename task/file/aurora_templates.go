package file

import (
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// ofClient are the templates that Aurora's client binds, with the fields that they stand for.
var ofClient = map[string]string{"mesos.role": "role", "thermos.user": "role", "mesos.cluster": "cluster", "mesos.environment": "environment"}

// bindFields replaces the templates in Aurora's JSON that name a field of an object around them,
// as {{role}} or {{processes[0].name}}. The nearest object is the last. What cannot be replaced
// stays, and the decoder reports it.
func (n *node) bindFields(around []*node, seen map[*node]bool) {
	if seen[n] {
		return
	}
	seen[n] = true
	inner := append(slices.Clip(around), n)
	for _, m := range n.fields {
		m.value.bindFields(inner, seen)
	}
	for _, item := range n.items {
		item.bindFields(inner, seen)
	}
	values := task.Bindings{}
	for variable := range values.Variables(n.text) {
		if value, its := fieldOf(variable, around); value != nil && value != n && value.kind == scalar {
			value.bindFields(its, seen)
			values[variable] = value.text
		}
	}
	if len(values) > 0 {
		n.text, _ = values.Settle(n.text)
	}
}

// fieldOf returns the value that a variable names, and what is around that.
func fieldOf(variable string, around []*node) (*node, []*node) {
	if field, is := ofClient[variable]; is {
		variable = field
	}
	steps := strings.FieldsFunc(variable, func(r rune) bool { return strings.ContainsRune(".[]", r) })
	for i, n := range slices.Backward(around) {
		way, found := slices.Clone(around[:i]), true
		for k := 0; found && k < len(steps); k++ {
			var step any = steps[k]
			if index, err := strconv.ParseUint(steps[k], 10, 16); err == nil {
				step = int(index)
			}
			way = append(way, n)
			n, found = n.member(step)
		}
		if found {
			return n, way
		}
	}
	return nil, nil
}
