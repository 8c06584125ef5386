package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

type object = map[string]any

// compareValues returns what a JSON value has lost or changed. Each change is named by the nearest key.
func compareValues(title string, old, current any) []change {
	return position{path: title, name: title}.compare(old, current)
}

// compareDescriptions is like compareValues, for JSON that describes named things, such as a schema. A change
// has the name of the nearest member of a collection.
func compareDescriptions(title string, old, current any) []change {
	return position{path: title, name: title, inDescription: true}.compare(old, current)
}

// collections are the keys of a description below which every key is the name of something.
var collections = []string{"commands", "options", "properties", "paths", "metrics"}

// position is a place in the two values that are compared.
type position struct {
	path          string
	name          string // for a change at this place
	inDescription bool
}

func (p position) child(key string) position {
	if !p.inDescription || slices.Contains(collections, path.Base(p.path)) {
		p.name = key[strings.LastIndex(key, " ")+1:] // of a command, the last word
	}
	p.path += "/" + key
	return p
}

func (p position) report(format string, args ...any) []change {
	return []change{{name: p.name, text: p.path + " " + fmt.Sprintf(format, args...)}}
}

func (p position) compare(old, current any) []change {
	switch old := old.(type) {
	case object:
		if current, ok := current.(object); ok {
			return p.compareObjects(old, current)
		}
	case []any:
		if current, ok := current.([]any); ok {
			return p.compareLists(old, current)
		}
	default:
		types, _ := current.([]any) // "type": "string" may become one of several types
		if reflect.DeepEqual(old, current) || (p.inDescription && slices.Contains(types, old)) {
			return nil
		}
	}
	return p.report("changed from %s to %s", abbreviate(old), abbreviate(current))
}

func (p position) compareObjects(old, current object) (changes []change) {
	if alternatives, wider := current["anyOf"].([]any); wider && old["anyOf"] == nil {
		for _, alternative := range alternatives {
			merged := maps.Clone(current)
			delete(merged, "anyOf")
			maps.Copy(merged, alternative.(object))
			if len(p.compare(old, merged)) == 0 {
				return nil
			}
		}
		return p.report("no longer allows %s", abbreviate(old))
	}
	for _, key := range slices.Sorted(maps.Keys(old)) {
		now, exists := current[key]
		switch {
		case p.inDescription && key == "pattern": // it may accept more
		case p.inDescription && !exists && isRestriction(key, old[key]):
		case p.inDescription && key == "required" && old["properties"] != nil: // see below
		case !exists:
			changes = append(changes, p.child(key).report("was removed")...)
		default:
			changes = append(changes, p.child(key).compare(old[key], now)...)
		}
	}
	if p.inDescription && old["properties"] != nil {
		changes = append(changes, p.compareRequired(old, current)...)
	}
	return changes
}

// compareRequired reports the properties of a schema that have become required or optional. The former
// breaks a request or a file, and the latter the reader of a response.
func (p position) compareRequired(old, current object) (changes []change) {
	before, _ := old["required"].([]any)
	after, _ := current["required"].([]any)
	for _, property := range slices.Concat(before, after) {
		if slices.Contains(before, property) != slices.Contains(after, property) {
			changes = append(changes, p.child("properties").child(property.(string)).report("has become required or optional")...)
		}
	}
	return changes
}

// compareLists lets a list grow, except for processes and argv. In a description, its order may change too.
func (p position) compareLists(old, current []any) (changes []change) {
	if key := path.Base(p.path); key == "processes" || key == "argv" {
		if len(old) != len(current) {
			return p.report("changed from %s to %s", abbreviate(old), abbreviate(current))
		}
	}
	isOrdered := !p.inDescription && len(old) == len(current)
	for i, elem := range old {
		matches := func(now any) bool { return len(p.compare(elem, now)) == 0 }
		switch {
		case isOrdered:
			changes = append(changes, p.compare(elem, current[i])...)
		case !slices.ContainsFunc(current, matches):
			changes = append(changes, p.report("lost or changed %s", abbreviate(elem))...)
		}
	}
	return changes
}

// isRestriction reports whether a schema keyword only restricts values, so that it may be
// dropped.
func isRestriction(key string, value any) bool {
	return slices.Contains([]string{"pattern", "minimum", "maximum", "exclusiveMinimum", "maxLength", "minProperties", "maxProperties"}, key) ||
		(key == "additionalProperties" && value == false)
}

func abbreviate(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	if len(text) > 200 {
		return string(text[:200]) + "…"
	}
	return string(text)
}

func TestChangesHaveNames(t *testing.T) {
	for _, c := range []struct {
		name         string
		compare      func(title string, old, current any) []change
		old, current string
		want         []string
	}{
		{"additions", compareValues, `{"a": [1]}`, `{"a": [2, 1], "b": 1}`, nil},
		{"value", compareValues, `{"processes": [{"name": "a", "user": "x"}]}`, `{"processes": [{"name": "a", "user": "y"}]}`, []string{"user"}},
		{"further argument", compareValues, `{"argv": ["a"]}`, `{"argv": ["a", "b"]}`, []string{"argv"}},
		{"command", compareDescriptions, `{"commands": {"dewar gc": {}}}`, `{"commands": {}}`, []string{"gc"}},
		{"default", compareDescriptions, `{"options": {"age": {"usual": ["1h"]}}}`, `{"options": {"age": {"usual": ["2h"]}}}`, []string{"age"}},
		{"route", compareDescriptions, `{"paths": {"/v1/jobs": {"get": {}}}}`, `{"paths": {"/v1/jobs": {}}}`, []string{"/v1/jobs"}},
		{"label", compareDescriptions, `{"metrics": {"up": {"task": true}}}`, `{"metrics": {"up": {}}}`, []string{"up"}},
		{"wider field", compareDescriptions, `{"properties": {"a": {"type": "string", "minimum": 1}}}`, `{"properties": {"a": {"type": ["string", "number"]}}}`, nil},
		{"required field", compareDescriptions, `{"properties": {"a": {}}}`, `{"properties": {"a": {}}, "required": ["a"]}`, []string{"a"}},
	} {
		var got []string
		for _, change := range c.compare("title", parseJSON(t, []byte(c.old)), parseJSON(t, []byte(c.current))) {
			got = append(got, change.name)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
