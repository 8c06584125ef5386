package released

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/programs"
)

// TestCommands compares the commands, and their flags with the defaults. A daemon's flags are also its settings.
func TestCommands(t *testing.T) {
	r := loadRelease(t)
	verbs := map[string]string{"dewar": "manual", "dewar-local": "manual", "dewar-scheduler": "manual", "dewar-observer": "manual", "dewar-executor": "--manual"}
	for program, verb := range verbs {
		description := runJSON(t, r.AllPrograms(t), program, verb)
		old := byName(withoutKeys(description, "text", "short", "long", "use", "example", "value", "chapter")).(object)
		if options, _ := old["options"].(object); options["max-log-format"] != nil {
			delete(options["max-log-format"].(object), "usual") // the default is always the newest format
		}
		current := byName(runJSON(t, programs.Dir(t), program, verb))
		r.requireSteps(t, r.shown(compareDescriptions(program, old, current)))
	}
}

// withoutKeys deletes the text fields with these keys, which are written for people and may
// change.
func withoutKeys(v any, keys ...string) any {
	switch v := v.(type) {
	case object:
		for key, value := range v {
			if _, isText := value.(string); isText && slices.Contains(keys, key) {
				delete(v, key)
			}
			withoutKeys(value, keys...)
		}
	case []any:
		for _, elem := range v {
			withoutKeys(elem, keys...)
		}
	}
	return v
}

// byName converts lists of named things to objects, so that their order does not
// matter. A command also appears under each of its aliases.
func byName(v any) any {
	switch v := v.(type) {
	case object:
		for key, value := range v {
			v[key] = byName(value)
		}
	case []any:
		named := object{}
		for _, elem := range v {
			if elem, ok := elem.(object); ok {
				named[elem["name"].(string)] = byName(elem)
				aliases, _ := elem["aliases"].([]any)
				for _, alias := range aliases {
					command := maps.Clone(elem)
					command["name"] = alias
					named[alias.(string)] = command
				}
			}
		}
		if len(named) > 0 {
			return named
		}
	}
	return v
}

func TestTaskFileSchema(t *testing.T) {
	r := loadRelease(t)
	old := withoutKeys(runJSON(t, r.AllPrograms(t), "dewar", "schema"), "description")
	current := runJSON(t, programs.Dir(t), "dewar", "schema")
	r.requireSteps(t, r.shown(compareDescriptions("schema", old, current)))
}

func TestRoutes(t *testing.T) {
	r := loadRelease(t)
	description := parseJSON(t, readFile(t, r.source, "scheduler/api/v1/openapi.json"))
	old := withoutKeys(description, "title", "description", "summary")
	r.requireSteps(t, r.shown(compareDescriptions("openapi.json", old, parseJSON(t, []byte(v1.OpenAPI)))))
}

// metricRow matches the name and the labels of a metric in the reference.
var metricRow = regexp.MustCompile("(?m)^\\| `(dewar_\\w+)(?:\\{(.*?)\\})?`")

// TestMetrics compares the names and the labels in the reference, which other tests generate from the code.
func TestMetrics(t *testing.T) {
	r := loadRelease(t)
	readMetrics := func(dir string) object {
		metrics := object{}
		for _, row := range metricRow.FindAllStringSubmatch(string(readFile(t, dir, "docs/reference/metrics.md")), -1) {
			labels := object{}
			for label := range strings.SplitSeq(row[2], ",") {
				labels[label] = true
			}
			delete(labels, "")
			metrics[row[1]] = labels
		}
		if len(metrics) == 0 {
			t.Fatalf("found no metrics in %s", dir)
		}
		return object{"metrics": metrics}
	}
	r.requireSteps(t, compareDescriptions("reference", readMetrics(r.source), readMetrics(treeDir)))
}

// TestTaskFiles checks that the release's examples still have the same meaning.
func TestTaskFiles(t *testing.T) {
	r := loadRelease(t)
	var files []string
	for _, pattern := range []string{"*.yaml", "fields/*.yaml"} {
		matches, err := filepath.Glob(filepath.Join(r.source, "examples", pattern))
		if err != nil || len(matches) == 0 {
			t.Fatalf("no examples match %s: %v", pattern, err)
		}
		files = append(files, matches...)
	}
	releaseBin := r.AllPrograms(t)
	for _, file := range files {
		for _, args := range inspectArgs(t, file) {
			old := runJSON(t, releaseBin, "dewar", args...)
			current := runJSON(t, programs.Dir(t), "dewar", args...)
			r.requireSteps(t, compareValues(strings.Join(args, " "), old, current))
		}
	}
}

// inspectArgs returns the arguments of dewar inspect for each task in a file.
func inspectArgs(t *testing.T, file string) [][]string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"inspect", "--json", file}
	if bytes.Contains(text, []byte("rootfs: \"{{profile.image}}")) {
		args = append(args, "--bind", "profile.image=/srv/image")
	} else if bytes.Contains(text, []byte("{{profile.image}}")) {
		args = append(args, "--bind", "profile.image=busybox")
	}
	if bytes.Contains(text, []byte("{{profile.ca}}")) {
		args = append(args, "--bind", "profile.ca=/srv/ca.pem")
	}
	if bytes.Contains(text, []byte("{{profile.repo}}")) {
		args = append(args, "--bind", "profile.repo=https://example.com", "--bind", "profile.sha256="+strings.Repeat("0", 64))
	}
	var doc struct{ Jobs []struct{ Name string } }
	if err := yaml.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	if len(doc.Jobs) < 2 {
		return [][]string{args}
	}
	var all [][]string
	for _, job := range doc.Jobs {
		all = append(all, append(slices.Clip(args), "--task", job.Name))
	}
	return all
}

func parseJSON(t *testing.T, text []byte) (v any) {
	t.Helper()
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatalf("%v in %.200s", err, text)
	}
	return v
}

// runJSON runs a program in dir and parses the JSON that it prints.
func runJSON(t *testing.T, dir, program string, args ...string) any {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(filepath.Join(dir, program), args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, &stderr)
	}
	return parseJSON(t, out)
}

func readFile(t *testing.T, dir, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}
