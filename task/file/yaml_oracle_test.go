package file

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	yamlv3 "go.yaml.in/yaml/v3"
	"pgregory.net/rapid"
)

// The tests in this file compare fromYAML with a parser that does not share its lexer.

// formatOracleValue is formatValue for the second parser. It does not support merge keys.
func formatOracleValue(n *yamlv3.Node) string {
	var parts []string
	switch n.Kind {
	case yamlv3.DocumentNode:
		return formatOracleValue(n.Content[0])
	case yamlv3.AliasNode:
		return formatOracleValue(n.Alias)
	case yamlv3.MappingNode:
		for i := 0; i < len(n.Content); i += 2 {
			parts = append(parts, fmt.Sprintf("%q:%s", n.Content[i].Value, formatOracleValue(n.Content[i+1])))
		}
		return "{" + strings.Join(parts, " ") + "}"
	case yamlv3.SequenceNode:
		for _, item := range n.Content {
			parts = append(parts, formatOracleValue(item))
		}
		return "[" + strings.Join(parts, " ") + "]"
	}
	if n.ShortTag() == "!!null" {
		return "null"
	}
	return fmt.Sprintf("%q", n.Value)
}

// readWithBoth returns what fromYAML and the second parser make of text, which must be valid
// YAML. If fromYAML rejects it, got is "invalid".
func readWithBoth(t rapid.TB, text string) (got, want string) {
	t.Helper()
	var document yamlv3.Node
	if err := yamlv3.Unmarshal([]byte(text), &document); err != nil {
		t.Fatalf("%q: the second parser: %v", text, err)
	}
	top, errs := fromYAML(text, fileLimits)
	if len(errs) > 0 {
		return "invalid", formatOracleValue(&document)
	}
	return formatValue(top), formatOracleValue(&document)
}

// compareWithOracle compares the parsers on text, with both kinds of line endings.
func compareWithOracle(t rapid.TB, text string) {
	t.Helper()
	for _, text := range []string{text, withCRLF(text)} {
		if got, want := readWithBoth(t, text); got != want {
			t.Fatalf("%q:\ngot  %s\nwant %s", text, got, want)
		}
	}
}

func withCRLF(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }

func TestExamplesMatchSecondParser(t *testing.T) {
	names, _ := filepath.Glob("../../examples/*.yaml")
	compared := 0
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if text := string(data); !strings.Contains(text, "<<:") {
			compareWithOracle(t, text)
			compared++
		}
	}
	if compared == 0 {
		t.Error("found no examples")
	}
}

// drawWrappedScalar draws a scalar of up to four lines, in any style, as the value of a key at the
// top of a file. It avoids the forms in TestKnownLexerBugs.
func drawWrappedScalar(t *rapid.T) string {
	pick := func(options ...string) string { return rapid.SampledFrom(options).Draw(t, "option") }
	style := pick("", `"`, "'", "|", "|-", "|+", ">", ">-", ">+")
	isBlock := strings.ContainsAny(style, "|>")
	lines := []string{"a", "echo b  c", "é --flag", "d && e", "$f#g"}
	if style != "" {
		lines = append(lines, "--flag", "j: k # l")
	}
	if style != "" && style != `"` {
		lines = append(lines, "h\ti")
	}
	text := pick(lines...)
	for range rapid.IntRange(0, 3).Draw(t, "breaks") {
		text += pick("", " ") + pick("\n", "\n", "\n\n") + pick("  ", "  ", "    ") + pick(lines...)
	}
	if isBlock {
		return style + "\n  " + text + pick("", "\n")
	}
	return style + text + style
}

func TestWrappedScalarsMatchSecondParser(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			compareWithOracle(t, "cmdline: "+drawWrappedScalar(t)+"\nnext: value\n")
		}
	})
}

// These are in the manual's list of known bugs. If the library corrects one, remove it in both places.
func TestKnownLexerBugs(t *testing.T) {
	for _, f := range []yamlForm{
		{"a: b\tc\n  d\n", `{"a":"bc d"}`},
		{"a: b\n  -c\n    d\n", `{"a":"b -c\n  d"}`},
		{"a: b\n    -c\n  d\n", "invalid"},
		{"a: \"b\tc\"\nd: e\n", "invalid"},
		{"a: |-\n  b \n", `{"a":"b"}`},
		{"a: >-\n  b \n", `{"a":"b"}`},
	} {
		if got, correct := readWithBoth(t, f.text); got != f.value || got == correct {
			t.Errorf("%q: got %s; the known result is %s, and the correct one %s", f.text, got, f.value, correct)
		}
	}
}

// A file with CRLF has the result of its copy with LF, including the positions in errors.
func TestCRLFMeansLF(t *testing.T) {
	texts := map[string]string{
		"wrapped.yaml":       "processes:\n  - name: p\n    cmdline: \"echo one\n      two\"\n",
		"error-after.yaml":   "processes:\n  - name: p\n    cmdline: 'echo one\n      two'\n    daemon: perhaps\n",
		"syntax-after.yaml":  "processes:\n  - name: p\n    cmdline: \"echo one\n      two\"\n   daemon: true\n",
		"unbound-after.yaml": "processes:\n  - name: \"p\n      q\"\n    cmdline: |\n      echo\n      echo {{missing}}\n",
	}
	names, _ := filepath.Glob("testdata/*.yaml")
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if text := string(data); len(text) < 5000 && !strings.Contains(text, "\r") && !strings.Contains(name, "aliases") {
			texts[filepath.Base(name)] = text
		}
	}
	for name, text := range texts {
		if got, want := describeFile(name, []byte(withCRLF(text))), describeFile(name, []byte(text)); got != want {
			t.Errorf("%s with CRLF:\n%s\nwith LF:\n%s", name, got, want)
		}
	}
}
