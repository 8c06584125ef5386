package file

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	referenceDir = "../../docs/reference/"
	auroraPage   = "aurora-compatibility.md"
)

// TestReference checks that docs/reference/task-file.md and job-file.md match the schema.
func TestReference(t *testing.T) {
	const examples = "testdata/reference/fields.yaml"
	checkExample(t, examples, readPage(t, examples))
	r := newReference(t, "testdata/reference/fields*.yaml")
	for _, page := range referencePages {
		path, want := referenceDir+page.file, r.render(t, page)
		if *rewrite {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if readPage(t, path) != want {
			t.Errorf("%s is out of date: run go test ./task/file -run Reference -rewrite", path)
		}
	}
}

// Each field is in a file of examples/fields, which package test runs. A field that the field
// references do not describe is on Aurora's page.
func TestReferenceIsComplete(t *testing.T) {
	r := newReference(t, "../../examples/fields/*.yaml")
	_, aurora, _ := strings.Cut(readPage(t, referenceDir+auroraPage), "\n## Aurora syntax\n")
	aurora, _, _ = strings.Cut(aurora, "\n## ")
	for definition := range r.schema {
		for field := range r.properties(definition) {
			if r.values[definition+"."+field] == nil {
				t.Errorf("no file in examples/fields has the field %s of %s", field, definition)
			}
			isAurora := pageOf(definition) == "" && !strings.HasPrefix(definition, "limit") || slices.Contains(auroraFields[definition], field)
			if isAurora && !regexp.MustCompile(`\b`+field+`\b`).MatchString(aurora) {
				t.Errorf("the field %s of %s is neither in a field reference nor in %s", field, definition, auroraPage)
			}
		}
	}
}

// reference is the schema, with the first value of each field by "definition.field".
type reference struct {
	schema map[string]any
	values map[string]*node
}

// newReference takes the values from the files that match a pattern.
func newReference(t *testing.T, pattern string) reference {
	r := reference{schema: schemaOf(t)["$defs"].(map[string]any), values: map[string]*node{}}
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		f, err := Parse(name, []byte(readPage(t, name)))
		if err != nil {
			t.Fatal(err)
		}
		top := "task"
		if len(f.top.fields) == 1 {
			top = "file"
		}
		r.collect(top, f.top)
	}
	return r
}

// referencePage is a generated page, with one section for each of its definitions. Its complete
// example is the YAML file of the same name in testdata/reference.
type referencePage struct {
	file, intro string
	definitions []string
}

var referencePages = []referencePage{
	{
		file: "task-file.md",
		intro: `# Task file reference

This page lists the fields of a task. [File format](tasks/file-format.md) describes the syntax of durations, sizes and templates, and the [other pages about tasks](../README.md#reference) have the exact rules. A field without a default is unset. A *restart policy* is ` + "`restart: always` or `on-failure`." + `
`,
		definitions: []string{
			"task", "process", "edge", "backoff", "env-file", "artifact", "sandbox-file", "logger", "rotation", "resources", "io",
			"check", "http-check", "tls", "tcp-check", "grpc-check", "file-check", "notify-check", "pre-stop", "call",
			"isolation", "volume", "storage", "announcement", "notification", "file",
		},
	},
	{
		file: "job-file.md",
		intro: `# Job file reference

A job file is a [task file](task-file.md) with a list of jobs. The [pages about the scheduler](../README.md#reference) have the exact rules.
`,
		definitions: []string{"job", "update-config", "service-level-policy", "restart-budget", "partition-policy"},
	},
}

// auroraFields are only named in the field references, and described on Aurora's page.
var auroraFields = map[string][]string{
	"task":          {"constraints", "health_check_config", "lifecycle"},
	"process":       {"daemon"},
	"job":           {"announce", "compatibility", "container", "health_check_config", "lifecycle", "production"},
	"update-config": {"update_strategy"},
}

// sharesFieldsWith maps a definition to an earlier one. Fields that are identical in both are
// described once.
var sharesFieldsWith = map[string]string{"process": "task", "tcp-check": "http-check", "grpc-check": "http-check", "call": "http-check"}

// pageOf returns the file that documents a definition, or "" if there is none.
func pageOf(definition string) string {
	for _, page := range referencePages {
		if slices.Contains(page.definitions, definition) {
			return page.file
		}
	}
	return ""
}

func (r reference) properties(definition string) map[string]any {
	def, _ := r.schema[definition].(map[string]any)
	properties, _ := def["properties"].(map[string]any)
	return properties
}

func (r reference) render(t *testing.T, page referencePage) string {
	path := "testdata/reference/" + strings.TrimSuffix(page.file, ".md") + ".yaml"
	example := readPage(t, path)
	if n := checkExample(t, path, example); n > 0 {
		t.Errorf("%s has %d warnings", path, n)
	}
	text := "<!-- Generated by go test ./task/file -run Reference -rewrite. Do not edit. -->\n\n" + page.intro + "\n```yaml\n" + example + "```\n"
	for _, definition := range page.definitions {
		text += r.section(t, definition, page.file)
	}
	return text
}

func (r reference) section(t *testing.T, definition, page string) string {
	def, properties := r.schema[definition].(map[string]any), r.properties(definition)
	var b strings.Builder
	fmt.Fprintf(&b, "\n## %s\n\n%s\n\n", title(definition), def["description"])
	var shared, aurora []string
	other := sharesFieldsWith[definition]
	for _, field := range fieldsInOrder(properties) {
		p := properties[field].(map[string]any)
		text := describe(p, required(def, field), page)
		counterpart, _ := r.properties(other)[field].(map[string]any)
		target, isAlias := strings.CutPrefix(p["description"].(string), "Alias of ")
		switch {
		case isAlias:
			aurora = append(aurora, fmt.Sprintf("`%s` (alias of `%s`)", field, strings.TrimSuffix(target, ".")))
		case slices.Contains(auroraFields[definition], field):
			aurora = append(aurora, "`"+field+"`")
		case counterpart != nil && text == describe(counterpart, required(def, field), page):
			shared = append(shared, "`"+field+"`")
		default:
			example := r.values[definition+"."+field]
			if example == nil && len(references(p)) == 0 {
				t.Errorf("testdata/reference/fields.yaml lacks the field %s of %s", field, definition)
			}
			fmt.Fprintf(&b, "- `%s` %s%s\n", field, text, exampleSentence(p, example))
		}
	}
	if len(shared) > 0 {
		fmt.Fprintf(&b, "\nAlso as in %s: %s.\n", sectionLink(other, page), strings.Join(shared, ", "))
	}
	if len(aurora) > 0 {
		fmt.Fprintf(&b, "\n[Aurora syntax](%s#aurora-syntax): %s.\n", auroraPage, strings.Join(aurora, ", "))
	}
	return b.String()
}

// titles holds the headings that cannot be derived from the name of the definition.
var titles = map[string]string{
	"announcement":         "Announce",
	"call":                 "HTTP request",
	"edge":                 "Dependency",
	"file":                 "Top level",
	"grpc-check":           "gRPC check",
	"http-check":           "HTTP check",
	"io":                   "Block IO",
	"notification":         "Notify",
	"pre-stop":             "Pre-stop hook",
	"service-level-policy": "SLA policy",
	"tcp-check":            "TCP check",
	"tls":                  "TLS",
	"volume":               "Host mount",
}

func title(definition string) string {
	if heading, ok := titles[definition]; ok {
		return heading
	}
	return strings.ToUpper(definition[:1]) + strings.ReplaceAll(definition[1:], "-", " ")
}

func sectionLink(definition, page string) string {
	anchor := strings.ReplaceAll(strings.ToLower(title(definition)), " ", "-")
	return fmt.Sprintf("[%s](%s#%s)", title(definition), strings.TrimPrefix(pageOf(definition), page), anchor)
}

// fieldsInOrder sorts the fields, since JSON has lost the order of the decoder's
// tables: the most important ones first, then alphabetically.
func fieldsInOrder(properties map[string]any) []string {
	leading := []string{"name", "processes", "cmdline", "process", "when", "path", "source", "target"}
	names := slices.DeleteFunc(slices.Clone(leading), func(name string) bool { return properties[name] == nil })
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if !slices.Contains(leading, name) {
			names = append(names, name)
		}
	}
	return names
}

func required(def map[string]any, field string) bool {
	list, _ := def["required"].([]any)
	return slices.Contains(list, any(field))
}

// describe returns the type, the default and the description of a property. A final sentence that
// starts with "Default:" takes precedence over the schema's default, which cannot depend on other
// fields.
func describe(property map[string]any, required bool, page string) string {
	description, stated, _ := strings.Cut(property["description"].(string), " Default: ")
	facts := formatType(property, page)
	if value := cmp.Or(strings.TrimSuffix(stated, "."), formatDefault(property)); required {
		facts += "; required"
	} else if value != "" {
		facts += "; default: " + value
	}
	return "(" + facts + "): " + description
}

func formatDefault(property map[string]any) string {
	switch d := property["default"].(type) {
	case nil:
		if formatType(property, "") == "boolean" {
			return "false"
		}
		return ""
	case map[string]any: // its section has the defaults
		return ""
	case float64:
		if d >= 1<<20 {
			return fmt.Sprintf("%gMB", d/(1<<20))
		}
	}
	return fmt.Sprint(property["default"])
}

// scalarTypes names the kinds whose JSON type says too little.
var scalarTypes = map[string]func(schema) schema{
	"boolean": boolean.schema, "duration": duration.schema, "size": size.schema, "signal": signal.schema, "port": port.schema,
	"octal": umask.schema, "integer or `all`": instanceCount.schema, "integer or percentage": instanceLimit.schema,
	"number or `true`": hardCPUs.schema,
}

// formatType describes the values of a property, with links to the sections that they use.
func formatType(s map[string]any, page string) string {
	options := alternatives(s)
	switch to := references(s); {
	case s["type"] == "array":
		return formatType(s["items"].(map[string]any), page) + " list"
	case s["properties"] != nil: // rlimits, which have no section
		return "[Rlimit](tasks/processes.md#rlimits) map"
	case s["type"] == "object":
		return formatType(s["additionalProperties"].(map[string]any), page) + " map"
	case len(to) > 0 && len(options) > 0: // oneOrMore
		return sectionLink(to[0], page) + " list"
	case len(to) > 0:
		return sectionLink(to[0], page)
	case len(options) == 0:
		return "string"
	}
	if words, ok := options[0]["enum"].([]any); ok {
		var list []string
		for _, w := range words {
			if word := w.(string); word == strings.ToLower(word) { // not Aurora's names, nor the many capabilities
				list = append(list, "`"+word+"`")
			}
		}
		return cmp.Or(strings.Join(list, ", "), "string")
	}
	for name, kindSchema := range scalarTypes {
		known := kindSchema(nil)["anyOf"].([]any)
		if known[len(known)-1].(schema)["pattern"] == options[len(options)-1]["pattern"] {
			return name
		}
	}
	return options[0]["type"].(string)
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

// collect records the first value of each field in a map, or in the maps of a list.
func (r reference) collect(definition string, n *node) {
	for _, item := range n.items {
		r.collect(definition, item)
	}
	for _, m := range n.fields {
		p, ok := r.properties(definition)[m.key].(map[string]any)
		if !ok {
			return
		}
		if key := definition + "." + m.key; r.values[key] == nil {
			r.values[key] = m.value
		}
		r.follow(p, m.value)
	}
}

// follow visits the definitions that a value uses.
func (r reference) follow(property map[string]any, n *node) {
	if named, ok := property["properties"].(map[string]any); ok { // rlimits has a property for each limit
		for _, m := range n.fields {
			if p, ok := named[m.key].(map[string]any); ok {
				r.follow(p, m.value)
			}
		}
		return
	}
	for _, to := range references(property) {
		r.collect(to, n)
	}
}

// numericDefault matches the description of a field whose default is a number, a duration or a size.
var numericDefault = regexp.MustCompile(`^\((integer|number|duration|size); default: \d`)

// exampleSentence returns "" if the type already lists all values or the default shows their form,
// and for a long map or list, whose section has an example of each field.
func exampleSentence(property map[string]any, n *node) string {
	const maxLength = 40
	if kind := formatType(property, ""); n == nil || kind == "boolean" || strings.HasPrefix(kind, "`") {
		return ""
	}
	if numericDefault.MatchString(describe(property, false, "")) {
		return ""
	}
	switch text := formatExample(n); {
	case len(text) <= maxLength:
		return " Example: `" + text + "`"
	case n.kind == scalar:
		return " Example: `" + text[:12] + "…`"
	}
	return ""
}

// formatExample returns a value as YAML on one line.
func formatExample(n *node) string {
	var parts []string
	switch n.kind {
	case object:
		for _, m := range n.fields {
			parts = append(parts, m.key+": "+formatExample(m.value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case list:
		for _, item := range n.items {
			parts = append(parts, formatExample(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	if strings.ContainsAny(n.text, ":#,\n") {
		return fmt.Sprintf("%q", n.text)
	}
	return n.text
}
