package file

import (
	"maps"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// valuesField is the field at the top of a file that holds the defaults of template variables.
const valuesField = "values"

const (
	maxValues       = 1000
	maxVariableSize = 256
)

// ParseValues parses a YAML or JSON map with the values of template variables. The keys of nested
// maps are joined with dots, and each value is the text as written. The error is of type Errors.
func ParseValues(name string, data []byte) (task.Bindings, error) {
	return ParseSharedValues(name, data, nil)
}

// ParseSharedValues is like ParseValues, for a file that other programs may read too. Unless skip is
// nil, it receives the names of lists, nulls and invalid keys, which are then not errors.
func ParseSharedValues(name string, data []byte, skip func(name string)) (task.Bindings, error) {
	f := &File{Name: name, limits: fileLimits}
	top, _, errs := f.parseTree(data)
	values := task.Bindings{}
	if len(errs) == 0 && strings.TrimSpace(f.source) == "" { // the command that writes it has probably failed
		errs = Errors{{Line: 1, Col: 1, Sentence: "the file is empty; use {} if it should set no values"}}
	}
	if len(errs) == 0 && top != nil && top.kind != null {
		addValues(values, "", top, skip, &errs)
	}
	return values, f.fileError(errs)
}

// extractDefaults moves the field valuesField out of the tree.
func (f *File) extractDefaults() error {
	values := f.top.remove(valuesField)
	if values == nil || values.value.kind == null {
		return nil
	}
	f.values = values
	var errs Errors
	f.defaults = task.Bindings{}
	addValues(f.defaults, "", f.values.value, nil, &errs)
	return f.fileError(errs)
}

// addValues adds the scalars of the map n to values, with a prefix before their names.
func addValues(values task.Bindings, prefix string, n *node, skip func(name string), errs *Errors) {
	if n.kind != object {
		errs.add(n.pos, "template values must be a YAML map, not %s; use NAME: VALUE on each line", n.kind)
	}
	for _, m := range n.fields {
		name := prefix + m.key
		_, duplicate := values[name]
		_, nestingErr := task.CheckNesting(m.value.text)
		switch err := task.CheckBinding(name); {
		case skip != nil && (err != nil || (m.value.kind != object && m.value.kind != scalar)):
			skip(name)
		case err != nil:
			errs.add(m.pos, "%v", err)
		case len(name) > maxVariableSize:
			errs.add(m.pos, "variable name is too long (limit %d bytes)", maxVariableSize)
		case m.value.kind == object:
			addValues(values, name+".", m.value, skip, errs)
		case m.value.kind != scalar:
			errs.add(m.pos, `the value of %s must be text, not %s: quote it, or write "" for an empty value`, name, m.value.kind)
		case duplicate:
			errs.add(m.pos, "duplicate variable %s", name)
		case nestingErr != nil:
			errs.add(m.value.pos, "%v", nestingErr)
		case len(values) == maxValues:
			errs.add(m.pos, "too many template values (limit %d)", maxValues)
			return
		default:
			values[name] = m.value.text
		}
	}
}

// withDefaults returns b with the file's defaults for the variables that it does not bind.
func (f *File) withDefaults(b task.Bindings) task.Bindings {
	if len(f.defaults) == 0 {
		return b
	}
	merged := maps.Clone(f.defaults)
	maps.Copy(merged, b)
	return merged
}

// usedDefaults returns the variables that have a default and are not in b.
func (f *File) usedDefaults(b task.Bindings, variables []string) (names []string) {
	for _, name := range variables {
		_, bound := b[name]
		if _, hasDefault := f.defaults[name]; hasDefault && !bound {
			names = append(names, name)
		}
	}
	return names
}
