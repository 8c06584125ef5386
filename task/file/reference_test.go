package file

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestReference compares docs/task-fields.md with the schema, and with an example of
// each field from the files in examples/fields, which package test runs.
func TestReference(t *testing.T) {
	r := reference{schema: schemaOf(t)["$defs"].(map[string]any), shown: map[string]example{}}
	files, err := filepath.Glob("../../examples/fields/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		f, err := Parse(name, text)
		if err != nil {
			t.Fatal(err)
		}
		top := "task"
		if len(f.top.fields) == 1 {
			top = "file"
		}
		r.collect(top, f.top, filepath.Base(name))
	}
	page := r.page(t)
	const path = "../../docs/task-fields.md"
	if *rewrite {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	written, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(written) != page {
		t.Errorf("%s is not what the schema and examples/fields say: go test ./task/file -run Reference -rewrite", path)
	}
}

// reference is the schema, with an example of each field by "definition.field".
type reference struct {
	schema map[string]any
	shown  map[string]example
}

type example struct{ text, file string }

// sections lists the definitions in the order of the document.
var sections = []string{"file", "task", "process", "constraint", "edge", "backoff", "logger", "rotation", "resources", "io", "limit", "limit-in-bytes",
	"check", "http-check", "tls", "tcp-check", "grpc-check", "file-check", "notify-check", "lifecycle", "http-lifecycle", "pre-stop", "call",
	"isolation", "volume", "announcement", "notification", "job", "partition-policy", "update-config", "update-strategy", "service-level-policy",
	"health-check-config", "health-checker", "http-health-checker", "shell-health-checker",
	"container", "docker-container", "mesos-container", "docker-image", "mesos-volume"}

const beginning = `# Every field of a task file

Each field with its default, its meaning and an example. [Writing tasks](writing-tasks.md) describes how fields are used together.

Durations are seconds or texts (` + "`250ms`, `2m`, `1h30m`" + `); sizes are bytes or texts (` + "`512KB`, `128MB`" + `, powers of 1024). The examples are from the files in [examples/fields](../examples/fields).
`

func (r reference) page(t *testing.T) string {
	var b strings.Builder
	b.WriteString(beginning)
	for name := range r.schema {
		if !slices.Contains(sections, name) {
			t.Errorf("%s has no section in the reference", name)
		}
	}
	for _, name := range sections {
		def := r.schema[name].(map[string]any)
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| field | default | meaning | example |\n|---|---|---|---|\n", title(name), def["description"])
		properties := def["properties"].(map[string]any)
		for _, field := range fieldsInOrder(name, properties) {
			e, ok := r.shown[name+"."+field]
			if !ok {
				t.Errorf("no file in examples/fields has the field %s of %s", field, name)
			}
			p := properties[field].(map[string]any)
			fmt.Fprintf(&b, "| `%s` | %s | %s | `%s` ([%s](../examples/fields/%[5]s)) |\n", field, byDefault(p), meaning(p, required(def, field)), e.text, e.file)
		}
	}
	return b.String()
}

func title(definition string) string {
	words := withArticle(definition)
	return strings.ToUpper(words[:1]) + words[1:]
}

func withArticle(definition string) string {
	words := strings.ReplaceAll(definition, "-", " ")
	switch {
	case slices.Contains([]string{"resources", "io", "tls"}, definition):
		return words
	case strings.ContainsRune("aeiou", rune(words[0])), strings.HasPrefix(words, "http"):
		return "an " + words
	}
	return "a " + words
}

// fieldsInOrder sorts the fields, since JSON has lost the order of the decoder's
// tables: required ones first, then alphabetically.
func fieldsInOrder(definition string, properties map[string]any) []string {
	leading := map[string]int{"name": 1, "processes": 2, "cmdline": 2, "argv": 3, "process": 1, "when": 2, "soft": 1, "source": 1, "target": 2}
	var names []string
	for name := range properties {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int {
		rank := func(name string) int {
			if n := leading[name]; n > 0 {
				return n
			}
			return 9
		}
		if d := rank(a) - rank(b); d != 0 {
			return d
		}
		return strings.Compare(a, b)
	})
	return names
}

func required(def map[string]any, field string) bool {
	list, _ := def["required"].([]any)
	return slices.Contains(list, any(field))
}

func byDefault(property map[string]any) string {
	switch d := property["default"].(type) {
	case nil, map[string]any:
		return ""
	case float64:
		if d >= 1<<20 {
			return fmt.Sprintf("%gMB", d/(1<<20))
		}
		return fmt.Sprint(d)
	default:
		return fmt.Sprint(d)
	}
}

// meaning returns the description with links and the allowed values.
func meaning(property map[string]any, required bool) string {
	said := strings.ReplaceAll(property["description"].(string), "|", `\|`)
	if required {
		said = "Required. " + said
	}
	for _, to := range references(property) {
		said += fmt.Sprintf(" [%s](#%s)", strings.ReplaceAll(to, "-", " "), headingLink(title(to)))
	}
	for _, of := range alternatives(property) {
		if words, ok := of["enum"].([]any); ok {
			list := make([]string, len(words))
			for i, w := range words {
				list[i] = fmt.Sprintf("`%s`", w)
			}
			said += " One of " + strings.Join(list, ", ") + "."
		}
	}
	return said
}

func headingLink(heading string) string {
	return strings.ReplaceAll(strings.ToLower(heading), " ", "-")
}

func alternatives(s map[string]any) (all []map[string]any) {
	list, _ := s["anyOf"].([]any)
	for _, a := range list {
		all = append(all, a.(map[string]any))
	}
	return all
}

// references returns the definitions that the values of a property may use.
func references(s map[string]any) (to []string) {
	data, err := json.Marshal(s)
	if err != nil {
		panic(err) // impossible: it was JSON
	}
	for _, ref := range regexp.MustCompile(`#/\$defs/([a-z-]+)`).FindAllStringSubmatch(string(data), -1) {
		if !slices.Contains(to, ref[1]) {
			to = append(to, ref[1])
		}
	}
	slices.Sort(to)
	return to
}

// collect records an example of each field, preferring the plainest.
func (r reference) collect(definition string, n *node, file string) {
	properties := r.schema[definition].(map[string]any)["properties"].(map[string]any)
	for _, m := range n.fields {
		p, ok := properties[m.key].(map[string]any)
		if !ok {
			return
		}
		e := example{m.key + ": " + written(m.value), file}
		if old, ok := r.shown[definition+"."+m.key]; !ok || plainer(e.text, old.text) {
			r.shown[definition+"."+m.key] = e
		}
		r.follow(p, m.value, file)
	}
}

// follow visits the definitions that a value uses.
func (r reference) follow(property map[string]any, n *node, file string) {
	if named, ok := property["properties"].(map[string]any); ok { // rlimits has a property for each limit
		for _, m := range n.fields {
			if p, ok := named[m.key].(map[string]any); ok {
				r.follow(p, m.value, file)
			}
		}
		return
	}
	for _, to := range references(property) {
		r.within(to, n, file)
	}
}

// within visits a value and the items of lists.
func (r reference) within(definition string, n *node, file string) {
	for _, item := range n.items {
		r.within(definition, item, file)
	}
	r.collect(definition, n, file)
}

// plainer prefers complete examples, and then short ones.
func plainer(a, b string) bool {
	if whole := !strings.Contains(a, "…"); whole == strings.Contains(b, "…") {
		return whole
	}
	return len(a) < len(b)
}

// written returns a value on one line, shortened for a table.
func written(n *node) string {
	var parts []string
	switch n.kind {
	case object:
		for _, m := range n.fields {
			parts = append(parts, m.key+": "+written(m.value))
		}
		return short("{" + strings.Join(parts, ", ") + "}")
	case list:
		for _, item := range n.items {
			parts = append(parts, written(item))
		}
		return short("[" + strings.Join(parts, ", ") + "]")
	}
	text := strings.ReplaceAll(strings.TrimSpace(strings.ReplaceAll(n.text, "\n", " ")), "|", `\|`)
	if text == "" || strings.HasPrefix(text, "{{") || strings.ContainsAny(text, ":#,") {
		text = fmt.Sprintf("%q", text)
	}
	return short(text)
}

func short(text string) string {
	if len(text) <= 72 {
		return text
	}
	if strings.HasPrefix(text, "{") {
		return "{…}"
	}
	if strings.HasPrefix(text, "[") {
		return "[…]"
	}
	return text[:50] + "…"
}
