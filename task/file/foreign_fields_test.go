package file

import (
	"regexp"
	"strings"
	"testing"
)

// Hints for the fields of other tools suggest existing Dewar fields, and never shadow one.
func TestForeignFieldHints(t *testing.T) {
	fields := map[string]bool{valuesField: true} // the schema has it in patternProperties
	for _, d := range schemaOf(t)["$defs"].(map[string]any) {
		for field := range d.(map[string]any)["properties"].(map[string]any) {
			fields[field] = true
		}
	}
	for kind, table := range foreignFieldHints {
		dewarFields := definition(t, strings.TrimPrefix(kind, "a "))
		for foreignField, hint := range table {
			if dewarFields[foreignField] != nil {
				t.Errorf("%s has a field %s", kind, foreignField)
			}
			for _, field := range regexp.MustCompile(`([a-z_]+): `).FindAllStringSubmatch(hint, -1) {
				if !fields[field[1]] {
					t.Errorf("%s of %s: unknown field %s", foreignField, kind, field[1])
				}
			}
		}
	}
}

// definition returns the properties of a definition in the schema.
func definition(t *testing.T, name string) map[string]any {
	return schemaOf(t)["$defs"].(map[string]any)[name].(map[string]any)["properties"].(map[string]any)
}
