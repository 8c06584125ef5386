package file

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Schema returns a JSON Schema (draft 2020-12) of the files that Parse and Check accept, for
// editors. It is generated from the same field tables. It accepts every file that they accept,
// and also some that they reject because of a rule that spans fields, such as a cycle.
func Schema() []byte {
	defs := schema{}
	anyOf := []any{tasks.schema(defs)}
	file := documents.schema(defs)
	var forms []any
	for _, r := range documents.rows {
		forms = append(forms, schema{"required": []string{r.name}})
	}
	defs["file"].(schema)["oneOf"] = forms
	for _, top := range []string{"file", "task"} { // a task inside a file may lack them; only Check knows
		defs[top].(schema)["patternProperties"] = schema{
			"^x-":                   schema{},
			"^" + valuesField + "$": schema{"type": "object", "description": "Default values of template variables."},
		}
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err := e.Encode(schema{
		"$schema":     "https://json-schema.org/draft/2020-12/schema",
		"title":       "Dewar task file",
		"description": "A task, or a list of tasks or jobs, for dewar run, in YAML or JSON.",
		"anyOf":       append(anyOf, file),
		"$defs":       defs,
	})
	if err != nil {
		panic(fmt.Sprintf("encode the schema: %v", err)) // a bug in the table
	}
	return b.Bytes()
}
