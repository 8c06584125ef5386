package file

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// structure is the table of the fields of an S. It alone defines what can be written
// in a file.
type structure[S any] struct {
	name        string // the source of its title in the schema
	label       string // what errors call it; the default is name
	doc         string
	defaults    func() S // returns an S with defaults
	rows        []row[S]
	unsupported []string // fields of Aurora that Dewar does not support yet
}

// fieldInfo is the part of a row that does not depend on the type of the structure.
type fieldInfo struct {
	name       string
	doc        string
	isRequired bool
	aliasOf    string // another spelling of this field; only one of them may be present
	schema     func(defs schema) schema
}

// row is one field.
type row[S any] struct {
	fieldInfo
	decode func(d *decoder, n *node, to *S)
	value  func(s *S) any
}

// field returns the row of a field. If it is inlined, each row gets copies of its
// functions, which makes dewar 0.3 MB larger.
//
//go:noinline
func field[S, T any](name string, k kind[T], fieldPtr func(*S) *T, doc string) row[S] {
	return row[S]{
		fieldInfo: fieldInfo{name: name, doc: doc, schema: k.schema},
		decode:    func(d *decoder, n *node, to *S) { decodeNonNull(d, k, n, fieldPtr(to)) },
		value:     func(s *S) any { return *fieldPtr(s) },
	}
}

func (r row[S]) require() row[S] {
	r.isRequired = true
	return r
}

// alias returns the field under another name.
func (r row[S]) alias(name string) row[S] {
	other := r
	other.name, other.doc = name, "Alias of "+r.name+"."
	return alternativeTo(r.name, other)
}

// alternativeTo marks a field as an alternative spelling of the field called name.
func alternativeTo[S any](name string, r row[S]) row[S] {
	r.aliasOf = name
	return r
}

func zero[S any]() (s S) { return }

// kind returns a kind that decodes the fields of the table.
//
//go:noinline
func (s *structure[S]) kind() kind[S] {
	set := s.fieldSet()
	return kind[S]{
		decode: func(d *decoder, n *node, to *S) {
			*to = s.defaults()
			set.decode(d, n, func(i int, value *node) { s.rows[i].decode(d, value, to) })
		},
		schema: s.schema,
	}
}

//go:noinline
func (s *structure[S]) fieldSet() *fieldSet {
	set := &fieldSet{name: s.name, label: cmp.Or(s.label, s.name), doc: s.doc, unsupported: s.unsupported}
	for i := range s.rows {
		set.add(&s.rows[i].fieldInfo)
	}
	return set
}

// schema adds the table to the definitions and returns a reference to it.
func (s *structure[S]) schema(defs schema) schema {
	defaults := s.defaults()
	return s.fieldSet().schema(defs, &defaults, func(i int) any { return s.rows[i].value(&defaults) })
}

// fieldSet checks and describes the fields of a structure. It is not generic, so that its code is not
// compiled again for each structure.
type fieldSet struct {
	name, label, doc string // as in structure
	fields           []*fieldInfo
	names            []string // of fields
	unsupported      []string
}

//go:noinline
func (s *fieldSet) add(f *fieldInfo) {
	s.fields = append(s.fields, f)
	s.names = append(s.names, f.name)
}

// decode calls decodeField with the index and value of each known field of n, and reports unknown,
// missing and conflicting fields.
func (s *fieldSet) decode(d *decoder, n *node, decodeField func(i int, value *node)) {
	if n.kind != object {
		d.fail(n.pos, "%s must be a map with fields such as %s, not %s%s", d.subject(), s.names[0], n.kind, missingSpaceHint(n, s.names...))
		return
	}
	for _, m := range n.fields {
		d.descend(m.key, func() {
			if i := slices.Index(s.names, m.key); i >= 0 {
				decodeField(i, m.value)
			} else {
				d.reportUnknownField(n, m, s.label, s.names, s.unsupported)
			}
		})
	}
	for _, f := range s.fields {
		m := n.field(f.name)
		switch {
		case f.isRequired && m == nil:
			d.descend(f.name, func() { d.fail(n.pos, "%s requires the field %s", s.label, f.name) })
		case f.aliasOf != "" && m != nil && n.field(f.aliasOf) != nil:
			d.descend(f.name, func() {
				d.fail(m.pos, "%s and %s are mutually exclusive", f.name, f.aliasOf)
			})
		}
	}
}

func (d *decoder) reportUnknownField(parent *node, m member, structName string, names, unsupported []string) {
	if d.errs.full() { // looking for a suggestion is slow
		d.markFailed()
		return
	}
	if slices.Contains(unsupported, m.key) {
		d.fail(m.pos, "field %s is not supported: remove it", m.key)
		return
	}
	if hint := foreignFieldHints[structName][m.key]; hint != "" {
		d.fail(m.pos, "%s has no field %s; use %s", structName, task.Quote(m.key), hint)
		return
	}
	if nearest := task.Nearest(m.key, names); nearest != "" {
		d.fail(m.pos, "%s has no field %s; did you mean %s?", structName, task.Quote(m.key), nearest)
		return
	}
	if hint := foreignFieldHints["a process"][m.key]; hint != "" && structName == "a task" { // a unit has only one level
		d.fail(m.pos, "%s has no field %s; in a process, use %s", structName, task.Quote(m.key), hint)
		return
	}
	if isProcfile(structName, parent, m) {
		d.fail(m.pos, "%s has no field %s; use processes: [{name: %s, cmdline: %s}]", structName, task.Quote(m.key), m.key, task.Quote(m.value.text))
		return
	}
	d.fail(m.pos, "%s has no field %s; valid fields: %s", structName, task.Quote(m.key), strings.Join(names, ", "))
}

// schema implements structure.schema. defaults points to a structure with its defaults, and
// defaultOf returns the value that a field has there.
func (s *fieldSet) schema(defs schema, defaults any, defaultOf func(i int) any) schema {
	title := strings.ReplaceAll(strings.TrimPrefix(strings.TrimPrefix(s.name, "a "), "an "), " ", "-")
	ref := schema{"$ref": "#/$defs/" + title}
	if defs[title] != nil {
		return ref
	}
	properties, required := schema{}, []string{}
	defs[title] = schema{
		"description":          s.doc,
		"type":                 "object",
		"properties":           properties,
		"additionalProperties": false,
	}
	hasDefaults := !reflect.ValueOf(defaults).Elem().IsZero()
	for i, r := range s.fields {
		property := schema{"description": r.doc}
		for key, value := range r.schema(defs) {
			property[key] = value
		}
		// path has no default, because leaving it out selects the rules of endpoint.
		if value := schemaDefault(defaultOf(i)); hasDefaults && value != nil && r.name != "path" {
			property["default"] = value
		}
		properties[r.name] = property
		if r.isRequired {
			required = append(required, r.name)
		}
	}
	if len(required) > 0 {
		defs[title].(schema)["required"] = required
	}
	return ref
}

// schemaDefault returns a default as it would be written in a file, or nil if it need not be
// mentioned.
func schemaDefault(value any) any {
	data, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("encode a default: %v", err)) // a bug in the table
	}
	switch string(data) {
	case "null", `""`, "[]", "{}":
		return nil
	}
	return json.RawMessage(data)
}
