package file

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// formatValue formats a tree without its positions.
func formatValue(n *node) string {
	var parts []string
	for _, m := range n.fields {
		parts = append(parts, fmt.Sprintf("%q:%s", m.key, formatValue(m.value)))
	}
	for _, item := range n.items {
		parts = append(parts, formatValue(item))
	}
	switch n.kind {
	case object:
		return "{" + strings.Join(parts, " ") + "}"
	case list:
		return "[" + strings.Join(parts, " ") + "]"
	case null:
		return "null"
	}
	return fmt.Sprintf("%q", n.text)
}

func TestValidYAML(t *testing.T) {
	for text, want := range map[string]string{
		"a: {argv: [nc, db:5432], image: &i redis:7, b: *i}": `{"a":{"argv":["nc" "db:5432"] "image":"redis:7" "b":"redis:7"}}`,
		"a: [1.10, 0x1F, true, 2020-01-01, ~, 'null']":       `{"a":["1.10" "0x1F" "true" "2020-01-01" null "null"]}`,
		"---\n---\na: b\n...\n":                              `{"a":"b"}`,
		"a:b:\nc: {'d:e': }":                                 `{"a:b":null "c":{"d:e":null}}`,
		"? a\n: b":                                           `{"a":"b"}`,

		// Anchors and merges
		"a: &m {x: 1}\nb: {<<: [*m], '<<': 2}":     `{"a":{"x":"1"} "b":{"<<":"2" "x":"1"}}`,
		"{<<: [{x: 1, y: 1}, {x: 2, z: 2}], y: 3}": `{"y":"3" "x":"1" "z":"2"}`,
		"a: &k x\nb: {*k : 1}\n*k : [*k]":          `{"a":"x" "b":{"x":"1"} "x":["x"]}`,
		"a: &x 1\nb: [*x, &x 2, *x]\nc: *x":        `{"a":"1" "b":["1" "2" "2"] "c":"2"}`,
		"&k a: [b:c]\n'd': {e: [*k, f:g]}":         `{"a":["b:c"] "d":{"e":["a" "f:g"]}}`,
		"a: &l\n  [b]\nc: &m\n- *l\nd: *m":         `{"a":["b"] "c":[["b"]] "d":[["b"]]}`,

		// White space
		"a: echo b\tc\t\nd: e":     `{"a":"echo b\tc" "d":"e"}`,
		"a: b\n\t\nc: d":           `{"a":"b" "c":"d"}`,
		"a: \"cut -d '\t'\"\nb: c": `{"a":"cut -d '\t'" "b":"c"}`,
		"a: b\tc\n  d\n":           `{"a":"b\tc d"}`,
		"a: b\n  -c\n    d\n":      `{"a":"b -c d"}`,
		"a: b\n    -c\n  d\n":      `{"a":"b -c d"}`,
		"a: b\n  -c # d\ne: f\n":   `{"a":"b -c" "e":"f"}`,
		"a: |-\n  b \n":            `{"a":"b "}`,
		"a: >-\n  b \n":            `{"a":"b "}`,
	} {
		top, errs := fromYAML(text, fileLimits)
		if len(errs) > 0 {
			t.Errorf("%q: %v", text, errs)
		} else if got := formatValue(top); got != want {
			t.Errorf("%q:\ngot  %s\nwant %s", text, got, want)
		}
	}
}

// A mistake is reported at its line, with its remedy.
func TestYAMLMistakes(t *testing.T) {
	const head = "name: x\nprocesses:\n  - name: a\n    "
	for _, c := range []struct {
		text   string // from line 4
		line   int
		remedy string
	}{
		{"cmdline: purge\n      --older-than 30d\n      # --verbose\n      --dry-run", 7, "move any comment out of a wrapped value"},
		{"cmdline: exec ./server\n      - name: worker\n        cmdline: exec ./worker", 5, "check its indentation"},
		{"cmdline: x\n   daemon: true", 5, "check the indentation"},
		{"cmdline:x\n    daemon: true", 4, "a space after the colon"},
		{"cmdline: echo a: b", 4, `quote a value that contains ": "`},
		{`cmdline: "a" b`, 4, "check the indentation and the quotes"},
		{`cmdline: "a"#b`, 4, "put a space before the #"},
		{"cmdline: 'a\n    daemon: true", 4, "this quote is never closed"},
		{`cmdline: "a\d"`, 4, "use single quotes"},
		{`cmdline: "\ud83d\ude00"`, 4, "write the character itself"},
		{"cmdline: a\x1bb", 4, "contains a control character"},
		{"cmdline: {{x}}", 4, "quote a value that starts with {{"},
		{"cmdline: {{x}} a", 4, "quote a value that starts with {{"},
		{"cmdline: ! grep a", 4, "remove the tag, or quote the value"},
		{"cmdline: !!null a", 4, "remove the tag, or quote the value"},
		{"cmdline: *a", 4, "unknown anchor 'a' referenced: define the anchor earlier"},
		{"cmdline: * a", 4, "quote a value that starts with * or &"},
		{"cmdline: > out", 4, "quote a value that starts with > or |"},
		{"cmdline: - a", 4, `quote a value that starts with "- "`},
		{"cmdline: x\n  -\tname: b", 5, "use spaces here"},
		{"cmdline: x\ncron_schedule: */5 * * * *", 5, `cron_schedule: "*/5 * * * *"`},
		{"cmdline: x\ncron_schedule: @daily", 5, `cron_schedule: "*/5 * * * *"`},
		{"argv: [su, -]", 4, "quote a value that starts with this character"},
		{"argv: [scp, a, host:]", 4, "quote a value that ends with a colon"},
		{"argv: [", 4, "close the brackets"},
		{"argv: [a,, b]", 4, "remove an extra comma"},
		{"argv: [a,\n      b", 4, "the closing bracket"},
		{"argv: [a, --port={{ports.http}}]", 4, "has it inside brackets"},
		{"resources: {cpu:1}", 4, `"cpu:1" has no value: put a space after the colon`},
		{"after: [process:db]\n    cmdline: x", 4, "for the field process, put a space after the colon"},
		{"checks: [shell:true]\n    cmdline: x", 4, "for the field shell, put a space after the colon"},
		{"env_file: [path:a.env]\n    cmdline: x", 4, "for the field path, put a space after the colon"},
		{"env: &a {<<: *a}", 4, "alias *a is inside its own anchor &a"},
		{"<<: {cmdline: x}\n    <<: {daemon: true}", 5, "duplicate key << (first defined on line 4): merge several maps with <<: [*a, *b]"},
		{"env: {[a]: b}", 4, "missing field name"},
	} {
		f, err := Parse("x.yaml", []byte(head+c.text+"\n"))
		if err == nil {
			_, err = f.Bind(nil)
		}
		errs, _ := errors.AsType[Errors](err)
		if len(errs) != 1 || errs[0].Line != c.line || !strings.Contains(errs[0].Sentence, c.remedy) {
			t.Errorf("%q: got %v, want one error on line %d with %q", c.text, err, c.line, c.remedy)
		}
	}
}
