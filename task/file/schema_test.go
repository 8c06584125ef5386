package file

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func schemaOf(t interface{ Fatal(...any) }) map[string]any {
	var s map[string]any
	if err := json.Unmarshal(Schema(), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// matchesSchema implements those parts of JSON Schema that Schema uses, and panics for others.
func matchesSchema(root, s map[string]any, value any) bool {
	for key, rule := range s {
		if !matchesKeyword(root, s, key, rule, value) {
			return false
		}
	}
	return true
}

func matchesKeyword(root, s map[string]any, key string, rule, value any) bool {
	switch key {
	case "$schema", "title", "description", "$defs", "default":
		return true
	case "$ref":
		def := strings.TrimPrefix(rule.(string), "#/$defs/")
		return matchesSchema(root, root["$defs"].(map[string]any)[def].(map[string]any), value)
	case "anyOf":
		return slices.ContainsFunc(rule.([]any), func(s any) bool { return matchesSchema(root, s.(map[string]any), value) })
	case "oneOf":
		return len(slices.DeleteFunc(slices.Clone(rule.([]any)), func(s any) bool { return !matchesSchema(root, s.(map[string]any), value) })) == 1
	case "enum":
		return slices.Contains(rule.([]any), value)
	case "type":
		if list, ok := rule.([]any); ok {
			return slices.ContainsFunc(list, func(t any) bool { return isType(t.(string), value) })
		}
		return isType(rule.(string), value)
	}
	switch value := value.(type) {
	case float64:
		switch key {
		case "minimum":
			return value >= rule.(float64)
		case "maximum":
			return value <= rule.(float64)
		case "exclusiveMinimum":
			return value > rule.(float64)
		}
	case string:
		if key == "pattern" {
			return regexp.MustCompile(rule.(string)).MatchString(value)
		}
	case []any:
		if key == "items" {
			return !slices.ContainsFunc(value, func(v any) bool { return !matchesSchema(root, rule.(map[string]any), v) })
		}
	case map[string]any:
		return matchesObjectKeyword(root, s, key, rule, value)
	}
	if !slices.Contains([]string{"minimum", "maximum", "exclusiveMinimum", "pattern", "items", "properties", "additionalProperties", "required", "patternProperties"}, key) {
		panic("unsupported schema keyword " + key)
	}
	return true
}

func matchesObjectKeyword(root, s map[string]any, key string, rule any, value map[string]any) bool {
	properties, _ := s["properties"].(map[string]any)
	for name, v := range value {
		of, known := properties[name].(map[string]any)
		if _, extended := s["patternProperties"]; extended && strings.HasPrefix(name, "x-") {
			continue // the only pattern; it allows any value
		}
		switch other, any := rule.(map[string]any); {
		case key == "properties" && known && !matchesSchema(root, of, v):
			return false
		case key == "additionalProperties" && !known && (!any || !matchesSchema(root, other, v)):
			return false
		}
	}
	if key != "required" {
		return true
	}
	return !slices.ContainsFunc(rule.([]any), func(name any) bool { _, ok := value[name.(string)]; return !ok })
}

func isType(name string, value any) bool {
	switch value := value.(type) {
	case string:
		return name == "string"
	case bool:
		return name == "boolean"
	case float64:
		return name == "number" || name == "integer" && value == math.Trunc(value)
	case []any:
		return name == "array"
	case map[string]any:
		return name == "object"
	}
	return false
}

// toJSONValue converts a tree of nodes to the types of encoding/json.
func toJSONValue(n *node) any {
	switch n.kind {
	case object:
		m := map[string]any{}
		for _, f := range n.fields {
			m[f.key] = toJSONValue(f.value)
		}
		return m
	case list:
		l := []any{}
		for _, item := range n.items {
			l = append(l, toJSONValue(item))
		}
		return l
	case null:
		return nil
	}
	var v any
	if json.Unmarshal([]byte(n.text), &v) == nil {
		if _, isText := v.(string); !isText && v != nil {
			return v
		}
	}
	return n.text
}

// The schema accepts every file that the decoder accepts, here and in examples/.
func TestSchemaAcceptsValidFiles(t *testing.T) {
	root := schemaOf(t)
	acceptedCount := 0
	for _, pattern := range []string{"testdata/*.yaml", "testdata/*.json", "../../examples/*.yaml"} {
		names, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			message := describeFile(filepath.Base(name), data)
			f, err := Parse(name, data)
			if err != nil {
				continue
			}
			accepted := strings.Contains(message, "\ntask ") || strings.HasPrefix(message, "task ")
			if strings.Contains(pattern, "examples") && !accepted {
				t.Errorf("%s: got %s, want the example to be accepted", name, message)
			}
			if accepted {
				acceptedCount++
				if !matchesSchema(root, root, toJSONValue(f.top)) {
					t.Errorf("the schema rejects %s", name)
				}
			}
		}
	}
	if acceptedCount < 10 {
		t.Errorf("only %d files were accepted", acceptedCount)
	}
}

// scalars are values of all kinds, most of which are invalid in most places. They exclude
// values whose errors a pattern cannot express (a duration that is too long, an unknown
// signal).
var scalars = []string{`1`, `0`, `-1`, `1.5`, `2.0`, `1e2`, `true`, `false`, `null`, `"x"`, `""`, `"3"`, `"true"`, `"TRUE"`, `"5m"`, `"5 min"`, `"1g"`,
	`"128MB"`, `"1.5s"`, `"TERM"`, `"a b"`, `"{{x}}"`, `"{{thermos.task_id}}"`, `"main"`, `"ready"`, `"file"`, `"rotate"`, `[]`, `{}`,
	`"unlimited"`, `"0-3,7"`, `"027"`, `"private"`, `"none"`, `"/a"`, `"GET"`, `"liveness"`, `8080`, `"CAP_KILL"`, `{"soft": 1, "hard": 2}`, `{"soft": "1KB", "hard": "unlimited"}`}

// mutant generates a document that is almost valid.
func mutant(t *rapid.T, root, s map[string]any) string {
	if rapid.IntRange(0, 60).Draw(t, "wrong") == 60 {
		return rapid.SampledFrom(scalars).Draw(t, "scalar")
	}
	if ref, ok := s["$ref"].(string); ok {
		return mutant(t, root, root["$defs"].(map[string]any)[strings.TrimPrefix(ref, "#/$defs/")].(map[string]any))
	}
	switch s["type"] {
	case "array":
		var items []string
		for range rapid.IntRange(0, 2).Draw(t, "items") {
			items = append(items, mutant(t, root, s["items"].(map[string]any)))
		}
		return "[" + strings.Join(items, ",") + "]"
	case "object":
		return mutantObject(t, root, s)
	}
	fitting := slices.DeleteFunc(slices.Clone(scalars), func(text string) bool {
		var value any
		return json.Unmarshal([]byte(text), &value) == nil && !matchesSchema(root, s, value)
	})
	return rapid.SampledFrom(fitting).Draw(t, "fitting")
}

func mutantObject(t *rapid.T, root, s map[string]any) string {
	properties, _ := s["properties"].(map[string]any)
	var names, fields []string
	for name := range properties {
		names = append(names, name)
	}
	slices.Sort(names)
	names = append(names, "unknown")
	required, _ := s["required"].([]any)
	for _, name := range names {
		of, _ := properties[name].(map[string]any)
		odds := 5
		switch {
		case slices.Contains(required, any(name)), name == "cmdline":
			odds = 1
		case name == "unknown", name == "argv", name == "artifacts", name == "files", name == "storage", name == "after", name == "constraints", name == "health_check_config", name == "lifecycle", name == "pre_stop", strings.HasPrefix(name, "check"):
			odds = 30 // mostly rejected
		}
		if of == nil {
			of = map[string]any{}
		}
		if rapid.IntRange(1, odds).Draw(t, name) == odds {
			fields = append(fields, fmt.Sprintf("%q: %s", name, mutant(t, root, of)))
		}
	}
	return "{" + strings.Join(fields, ",") + "}"
}

// The schema accepts whatever the decoder accepts, and the decoder rejects whatever the schema
// rejects. What the schema accepts is well-formed for the decoder.
func TestSchemaAndDecoderAgree(t *testing.T) {
	root := schemaOf(t)
	documents := rapid.Custom(func(t *rapid.T) string {
		return mutant(t, root, rapid.SampledFrom(root["anyOf"].([]any)).Draw(t, "form").(map[string]any))
	})
	// Only about 3% of the documents are valid, so a short random run may have none. Fixed seeds
	// guarantee that both outcomes are covered.
	t.Run("fixed seeds", func(t *testing.T) {
		accepted, rejected := 0, 0
		for seed := range 500 {
			both, neither := compareWithSchema(t, root, documents.Example(seed))
			accepted += both
			rejected += neither
		}
		if accepted < 5 || rejected < 25 {
			t.Errorf("%d documents were accepted and %d rejected, want at least 5 and 25", accepted, rejected)
		}
	})
	t.Run("random", rapid.MakeCheck(func(t *rapid.T) {
		for range 20 {
			compareWithSchema(t, root, documents.Draw(t, "document"))
		}
	}))
}

// compareWithSchema compares the schema with the decoder for one document. It reports whether
// both accept it or both reject it.
func compareWithSchema(t rapid.TB, root map[string]any, text string) (both, neither int) {
	var value any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	f, err := Parse("x.json", []byte(text))
	if err != nil {
		return 0, 0 // the document has a null
	}
	schemaAccepts := matchesSchema(root, root, value)
	_, err = f.Check(map[string]string{"x": "1"})
	d := newDecoder(&File{limits: fileLimits}, checkMode, map[string]string{"x": "1"})
	d.entries(f.top)
	d.errs = slices.DeleteFunc(d.errs, func(e Error) bool { return beyondSchema.MatchString(e.Sentence) })
	switch {
	case err == nil && !schemaAccepts:
		t.Errorf("the decoder accepts a document that the schema rejects:\n%s", text)
	case schemaAccepts && len(d.errs) > 0:
		t.Errorf("the schema accepts a document that the decoder rejects with %v:\n%s", d.errs, text)
	case err == nil:
		return 1, 0
	case !schemaAccepts:
		return 0, 1
	}
	return 0, 0
}

// beyondSchema matches those errors of the decoder that no schema can express: a bound
// value that is invalid, and entries with the same name.
var beyondSchema = regexp.MustCompile(`^[a-z_\[\]0-9]+: |^duplicate |are mutually exclusive$|is set on both|list of (tasks|jobs) is empty`)
