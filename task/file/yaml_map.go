package file

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/yamltext"
)

// addFields converts the alternating keys and values of a map. A key of the map itself overrides
// one that is merged by <<, and an earlier merged map overrides a later one.
func (r *yamlReader) addFields(n *node, y *yaml.Node, depth int) {
	seen := make(map[string]position)
	var merge *member
	for pair := range slices.Chunk(y.Content, 2) {
		if r.fatal != nil {
			return
		}
		m, ok := r.member(pair[0], pair[1], depth)
		if !ok {
			continue
		}
		isMerge := pair[0].Tag == "!!merge"
		first, duplicate := seen[m.key]
		switch {
		case y.Style&yaml.FlowStyle != 0 && lacksSpace(pair[0], pair[1]):
			r.errs.add(m.pos, "%s has no value: put a space after the colon", task.Quote(m.key))
		case isMerge && merge != nil:
			r.errs.add(m.pos, "duplicate key << (first defined on line %d): merge several maps with <<: [*a, *b]", merge.pos.line)
		case isMerge:
			merge = new(m)
		case duplicate:
			r.errs.addDuplicate(m, first)
		default:
			seen[m.key] = m.pos
			n.fields = append(n.fields, m)
		}
	}
	if merge != nil {
		r.addMerged(n, *merge, seen)
	}
}

// member converts a key and its value. ok is false if the key cannot name a field.
func (r *yamlReader) member(key, value *yaml.Node, depth int) (m member, ok bool) {
	r.budget.usedValues-- // a key is not a value
	name := r.value(key, depth)
	m = member{key: name.text, pos: yamlPosition(key), value: r.value(value, depth)}
	if isOmitted(value) {
		m.value.pos = m.pos
	}
	switch {
	case name.kind == object: // {{x}} is a map whose key is a map
		r.errs.add(m.pos, "a key cannot be a map: quote a value that starts with {{")
	case name.kind != scalar:
		r.errs.add(m.pos, "missing field name")
	default:
		return m, true
	}
	return m, false
}

func isOmitted(value *yaml.Node) bool { return yamltext.IsNull(value) && value.Value == "" }

// lacksSpace reports whether an entry of a flow map is like {cpu:1}, which has the key "cpu:1" and no
// value. That is an error even where nulls are ignored, such as in a bind file.
func lacksSpace(key, value *yaml.Node) bool {
	return yamltext.IsPlain(key) && strings.Contains(key.Value, ":") && isOmitted(value)
}

// addMerged adds the fields of the maps after << whose keys have not been seen.
func (r *yamlReader) addMerged(n *node, merge member, seen map[string]position) {
	sources := []*node{merge.value}
	if merge.value.kind == list {
		sources = merge.value.items
	}
	for _, source := range sources {
		if source.kind != object {
			r.errs.add(merge.pos, "<< requires a map, not %s", source.kind)
			return
		}
		r.spend(n.pos, len(source.fields), 0) // nested merges copy an entry once per level
		if r.fatal != nil {
			return
		}
		for _, m := range source.fields {
			if _, ok := seen[m.key]; !ok {
				seen[m.key] = m.pos
				n.fields = append(n.fields, m)
			}
		}
	}
}

// missingSpaceHint returns the end of an error about a scalar such as process:db, which was probably
// meant as a map with one of these fields. For any other value it returns "".
func missingSpaceHint(n *node, fields ...string) string {
	name, value, _ := strings.Cut(n.text, ":")
	if value == "" || value[0] == ' ' || !slices.Contains(fields, name) {
		return ""
	}
	return "; for the field " + name + ", put a space after the colon"
}

// trailingColonHint returns the end of an error about a map such as the item in [scp, file, host:],
// which was probably meant as text. For any other value it returns "".
func trailingColonHint(n *node) string {
	if len(n.fields) != 1 || n.fields[0].value.kind != null {
		return ""
	}
	return "; quote a value that ends with a colon"
}
