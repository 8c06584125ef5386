package file

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// checkExample fails the test if a task file is invalid, and returns its warnings.
func checkExample(t *testing.T, path, text string) (warnings int) {
	t.Helper()
	f, err := Parse(path, []byte(text))
	if err != nil {
		t.Errorf("%v in\n%s", err, text)
		return 0
	}
	var bindings map[string]string
	switch name := filepath.Base(path); { // the values of these examples have no defaults
	case name == "deployments.md" && strings.Contains(text, "{{role}}"):
		bindings = map[string]string{"role": "notes", "environment": "prod", "instances": "3", "version": "1"}
	case name == "orders.md" && strings.Contains(text, "{{version}}"):
		bindings = map[string]string{"version": "1"}
		if strings.Contains(text, "{{sha256}}") {
			bindings["sha256"] = strings.Repeat("a", 64)
		}
	}
	checked, err := f.Check(bindings)
	if err != nil {
		t.Errorf("%v in\n%s", err, text)
		return 0
	}
	return len(checked.Warnings)
}

// completeFragment turns an example of the reference that has only some fields of a task or a job
// into a whole file. It returns other examples as they are.
func completeFragment(example string) string {
	const processes = "processes: [{name: main, cmdline: exec ./serve}]"
	switch {
	case strings.Contains(example, "processes:"), strings.HasPrefix(example, "mirror:"): // registries.yaml
		return example
	case strings.HasPrefix(example, "update_config:"):
		job := example + "role: www\nenvironment: prod\nservice: true\ntask: {resources: {cpu: 1, ram: 1GB}, " + processes + "}"
		return "jobs:\n- " + strings.ReplaceAll(job, "\n", "\n  ")
	}
	return example + processes
}

// Every task and job file in the manual is valid and causes no warnings. It is read as if it
// were next to the sample server.
func TestDocumentedFiles(t *testing.T) {
	paths := []string{"../../README.md"}
	for _, dir := range []string{"start", "guides", "operations", "migration", "reference", "reference/*"} {
		pages, err := filepath.Glob("../../docs/" + dir + "/*.md")
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, pages...)
	}
	recipes, err := filepath.Glob("../../examples/*/README.md")
	if err != nil || len(recipes) == 0 {
		t.Fatalf("found no pages in examples: %v", err)
	}
	paths = append(paths, recipes...)
	yamlBlock := regexp.MustCompile("(?s)```yaml\n(.*?)```")
	found := 0
	for _, path := range paths {
		name := filepath.Base(path)
		if slices.Contains(recipes, path) {
			name = filepath.Base(filepath.Dir(path)) + ".md"
		}
		for _, m := range yamlBlock.FindAllStringSubmatch(readPage(t, path), -1) {
			example := m[1]
			if strings.Contains(path, "/reference/") {
				example = completeFragment(example)
			}
			if !strings.Contains(example, "processes:") {
				continue
			}
			found++
			if n := checkExample(t, "../../examples/"+name, example); n > 0 {
				t.Errorf("%s: %d warnings for\n%s", path, n, example)
			}
		}
	}
	if found < 45 {
		t.Errorf("found %d examples, want at least 45", found)
	}
}

// A reader who looks up a field wants to see it used. TestDocumentedFiles validates the examples.
func TestTaskReferenceHasExamples(t *testing.T) {
	pages, err := filepath.Glob("../../docs/reference/tasks/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no pages: %v", err)
	}
	taskExample := regexp.MustCompile("```yaml\n[^`]*processes:")
	for _, path := range pages {
		if !taskExample.MatchString(readPage(t, path)) {
			t.Errorf("%s has no example of a task", path)
		}
	}
}

// The examples in the first column of the table of probes, such as `tcp: {port: http}`, are valid.
func TestDocumentedFields(t *testing.T) {
	const (
		page   = "health-checks.md"
		format = "processes: [{name: a, cmdline: 'x {{thermos.ports[http]}}', check: {%s}}]"
	)
	firstColumn := regexp.MustCompile("(?m)^\\| (`[a-z_]+: .*?) \\|")
	code := regexp.MustCompile("`([^`]+)`")
	found := 0
	for _, row := range firstColumn.FindAllStringSubmatch(readPage(t, "../../docs/guides/"+page), -1) {
		for _, m := range code.FindAllStringSubmatch(row[1], -1) {
			checkExample(t, page, fmt.Sprintf(format, m[1]))
			found++
		}
	}
	if found < 8 {
		t.Errorf("%s: found %d examples, want at least 8", page, found)
	}
}
