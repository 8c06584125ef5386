package file

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/test/support/needs"
)

func schemaOf(t interface{ Fatal(...any) }) map[string]any {
	var s map[string]any
	if err := json.Unmarshal(Schema(), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// compileSchema returns the schema in the form of an independent validator, which also checks the
// schema against the specification.
func compileSchema(t *testing.T) *jsonschema.Schema {
	t.Helper()
	const location = "https://example.com/schema.json" // only a name; nothing is fetched
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource(location, schemaOf(t)); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile(location)
	if err != nil {
		t.Fatal(err)
	}
	return schema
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
	schema := compileSchema(t)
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
				if err := schema.Validate(toJSONValue(f.top)); err != nil {
					t.Errorf("the schema rejects %s: %v", name, err)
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

// mutator generates documents that are almost valid.
type mutator struct {
	fitting map[*jsonschema.Schema][]string // the scalars that each part of the schema accepts
}

// value generates a value for s. If s is nil, any scalar fits.
func (m *mutator) value(t *rapid.T, s *jsonschema.Schema) string {
	if s == nil || rapid.IntRange(0, 60).Draw(t, "wrong") == 60 {
		return rapid.SampledFrom(scalars).Draw(t, "scalar")
	}
	switch {
	case s.Ref != nil:
		return m.value(t, s.Ref)
	case hasOnlyType(s, "array"):
		var items []string
		for range rapid.IntRange(0, 2).Draw(t, "items") {
			items = append(items, m.value(t, s.Items2020))
		}
		return "[" + strings.Join(items, ",") + "]"
	case hasOnlyType(s, "object"):
		return m.object(t, s)
	}
	if _, known := m.fitting[s]; !known {
		m.fitting[s] = slices.DeleteFunc(slices.Clone(scalars), func(text string) bool {
			var value any
			return json.Unmarshal([]byte(text), &value) == nil && s.Validate(value) != nil
		})
	}
	return rapid.SampledFrom(m.fitting[s]).Draw(t, "fitting")
}

func hasOnlyType(s *jsonschema.Schema, name string) bool {
	return s.Types != nil && slices.Equal(s.Types.ToStrings(), []string{name})
}

func (m *mutator) object(t *rapid.T, s *jsonschema.Schema) string {
	var fields []string
	for _, name := range append(slices.Sorted(maps.Keys(s.Properties)), "unknown") {
		odds := 5
		switch {
		case slices.Contains(s.Required, name), name == "cmdline":
			odds = 1
		case name == "unknown", name == "argv", name == "artifacts", name == "files", name == "storage", name == "after", name == "constraints", name == "health_check_config", name == "lifecycle", name == "pre_stop", strings.HasPrefix(name, "check"):
			odds = 30 // mostly rejected
		}
		if rapid.IntRange(1, odds).Draw(t, name) == odds {
			fields = append(fields, fmt.Sprintf("%q: %s", name, m.value(t, s.Properties[name])))
		}
	}
	return "{" + strings.Join(fields, ",") + "}"
}

// The schema accepts whatever the decoder accepts, and the decoder rejects whatever the schema
// rejects. What the schema accepts is well-formed for the decoder.
func TestSchemaAndDecoderAgree(t *testing.T) {
	needs.Time(t)
	schema := compileSchema(t)
	m := &mutator{fitting: make(map[*jsonschema.Schema][]string)}
	documents := rapid.Custom(func(t *rapid.T) string {
		return m.value(t, schema.AnyOf[rapid.IntRange(0, len(schema.AnyOf)-1).Draw(t, "form")])
	})
	// Only about 2% of the documents are valid, so a short random run may have none. Fixed seeds
	// guarantee that both outcomes are covered.
	t.Run("fixed seeds", func(t *testing.T) {
		accepted, rejected := 0, 0
		for seed := range 1500 {
			both, neither := compareWithSchema(t, schema, documents.Example(seed))
			accepted += both
			rejected += neither
		}
		if accepted < 5 || rejected < 25 {
			t.Errorf("%d documents were accepted and %d rejected, want at least 5 and 25", accepted, rejected)
		}
	})
	t.Run("random", rapid.MakeCheck(func(t *rapid.T) {
		for range 20 {
			compareWithSchema(t, schema, documents.Draw(t, "document"))
		}
	}))
}

// compareWithSchema compares the schema with the decoder for one document. It reports whether
// both accept it or both reject it.
func compareWithSchema(t rapid.TB, schema *jsonschema.Schema, text string) (both, neither int) {
	var value any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	f, err := Parse("x.json", []byte(text))
	if err != nil {
		return 0, 0 // the document has a null
	}
	schemaAccepts := schema.Validate(value) == nil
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
