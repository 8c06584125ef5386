package cmdutil

import (
	"encoding/json"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
)

func TestYAMLAndJSONEscapeControlCharacters(t *testing.T) {
	parts := []string{"echo", " x", "\x1b]0;title\a", "\nline", "\r", "\x7f", "\u009b", "\u0085", "\u202e", "\u2028", "\\", "é", "\t", "\uffff", "\ufeff", "😀"}
	rapid.Check(t, func(t *rapid.T) {
		value := "a" + strings.Join(rapid.SliceOf(rapid.SampledFrom(parts)).Draw(t, "parts"), "")
		key := strings.ReplaceAll(value, "\n", "")
		for _, format := range []struct {
			print func(*cmdio.IOStreams, any) error
			parse func([]byte, any) error
		}{{PrintYAML, yaml.Unmarshal}, {(*cmdio.IOStreams).PrintJSON, json.Unmarshal}} {
			var out strings.Builder
			if err := format.print(&cmdio.IOStreams{Out: &out}, map[string][]string{key: {value}}); err != nil {
				t.Fatal(err)
			}
			var got map[string][]string
			err := format.parse([]byte(out.String()), &got)
			if err != nil || len(got[key]) != 1 || got[key][0] != value || text.PrintableLines(out.String()) != out.String() {
				t.Fatalf("printed %q, which parses as %q, %v", out.String(), got, err)
			}
		}
	})
}

func TestYAMLKeepsTypesAndOrder(t *testing.T) {
	var out strings.Builder
	value := json.RawMessage(`{"z": ["on", "1:30", "1.10", "null", "a b"], "a": [true, 9007199254740993, null, {}]}`)
	if err := PrintYAML(&cmdio.IOStreams{Out: &out}, value); err != nil {
		t.Fatal(err)
	}
	const want = `z:
- "on"
- "1:30"
- "1.10"
- "null"
- a b
a:
- true
- 9007199254740993
- null
- {}
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}
