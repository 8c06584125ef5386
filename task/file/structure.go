package file

import (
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
	name  string // as it appears in errors
	doc   string
	empty func() S // returns an S with defaults
	rows  []row[S]
	later []string // fields of Aurora that Dewar does not support yet
}

// row is one field.
type row[S any] struct {
	name     string
	doc      string
	required bool
	same     string // another spelling of this field; only one of them may be present
	decode   func(d *decoder, n *node, to *S)
	schema   func(defs schema) schema
	value    func(s *S) any
}

// field returns the row of a field. If it is inlined, each row gets copies of the three
// functions, which makes dewar 0.3 MB larger.
//
//go:noinline
func field[S, T any](name string, k kind[T], in func(*S) *T, doc string) row[S] {
	return row[S]{
		name:   name,
		doc:    doc,
		decode: func(d *decoder, n *node, to *S) { present(d, k, n, in(to)) },
		schema: k.schema,
		value:  func(s *S) any { return *in(s) },
	}
}

func (r row[S]) must() row[S] {
	r.required = true
	return r
}

// orAs returns the field under another name.
func (r row[S]) orAs(name string) row[S] {
	other := r
	other.name = name
	return another(r.name, other)
}

// another makes a field an alternative spelling of the field called name.
func another[S any](name string, r row[S]) row[S] {
	r.same = name
	return r
}

func zero[S any]() (s S) { return }

// kind returns a kind that decodes the fields of the table.
func (s *structure[S]) kind() kind[S] {
	index := make(map[string]int, len(s.rows))
	names := make([]string, len(s.rows))
	for i, r := range s.rows {
		index[r.name], names[i] = i, r.name
	}
	return kind[S]{
		decode: func(d *decoder, n *node, to *S) {
			*to = s.empty()
			if n.kind != object {
				d.fail(n.at, "%s is %s, not %s: a map with fields such as %s", d.subject(), n.kind, s.name, names[0])
				return
			}
			for _, m := range n.fields {
				d.within(m.key, func() {
					if i, known := index[m.key]; known {
						s.rows[i].decode(d, m.value, to)
					} else {
						d.unknown(m, s.name, names, s.later)
					}
				})
			}
			for _, r := range s.rows {
				here := n.field(r.name)
				switch {
				case r.required && here == nil:
					d.within(r.name, func() { d.fail(n.at, "%s has no %s, which it needs", s.name, r.name) })
				case r.same != "" && here != nil && n.field(r.same) != nil:
					d.within(r.name, func() {
						d.fail(here.at, "%s is another way to write %s: keep one of the two", r.name, r.same)
					})
				}
			}
		},
		schema: s.schema,
	}
}

func (d *decoder) unknown(m member, of string, names, later []string) {
	if slices.Contains(later, m.key) {
		d.fail(m.at, "the field %s is not supported yet: remove it", m.key)
		return
	}
	if here := elsewhere[of][m.key]; here != "" {
		d.fail(m.at, "%s has no field %s; write %s", of, task.Quote(m.key), here)
		return
	}
	if nearest := task.Nearest(m.key, names); nearest != "" {
		d.fail(m.at, "%s has no field %s; did you mean %s?", of, task.Quote(m.key), nearest)
		return
	}
	if isProcfile(of, m) {
		d.fail(m.at, "%s has no field %s; write processes: [{name: %s, cmdline: %s}]", of, task.Quote(m.key), m.key, task.Quote(m.value.text))
		return
	}
	d.fail(m.at, "%s has no field %s; it has %s", of, task.Quote(m.key), strings.Join(names, ", "))
}

// schema adds the table to the definitions and returns a reference to it.
func (s *structure[S]) schema(defs schema) schema {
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
	empty, none := s.empty(), zero[S]()
	hasDefaults := !reflect.DeepEqual(empty, none)
	for _, r := range s.rows {
		property := schema{"description": r.doc}
		for key, value := range r.schema(defs) {
			property[key] = value
		}
		if value := plain(r.value(&empty)); hasDefaults && value != nil {
			property["default"] = value
		}
		properties[r.name] = property
		if r.required {
			required = append(required, r.name)
		}
	}
	if len(required) > 0 {
		defs[title].(schema)["required"] = required
	}
	return ref
}

// plain returns a default as it would be written in a file, or nil if it need not be
// mentioned.
func plain(value any) any {
	data, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("a default has no JSON: %v", err)) // a bug in the table
	}
	switch string(data) {
	case "null", `""`, "[]", "{}":
		return nil
	}
	return json.RawMessage(data)
}
