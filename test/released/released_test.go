package released

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

type object = map[string]any

// eachRelease runs test as a subtest for every release.
func eachRelease(t *testing.T, test func(*testing.T, programs.Release)) {
	needs.Time(t)
	for _, release := range programs.Releases {
		t.Run(release.String(), func(t *testing.T) { test(t, release) })
	}
}

// TestCommands checks that the current programs have every released command and flag.
func TestCommands(t *testing.T) {
	eachRelease(t, func(t *testing.T, release programs.Release) {
		for program, verb := range map[string]string{"dewar": "manual", "dewar-scheduler": "manual", "dewar-observer": "manual", "dewar-executor": "--manual"} {
			old := withoutKeys(runJSON(t, release.Dir(t), program, verb), "text", "short", "long", "use", "example", "value", "chapter")
			named := byName(old).(object)
			if options, _ := named["options"].(object); options["max-log-format"] != nil {
				delete(options["max-log-format"].(object), "usual") // the default is always the newest format
			}
			checkCompatible(t, program, named, byName(runJSON(t, programs.Dir(t), program, verb)))
		}
	})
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
	eachRelease(t, func(t *testing.T, release programs.Release) {
		old := withoutKeys(runJSON(t, release.Dir(t), "dewar", "schema"), "description")
		job := old.(object)["$defs"].(object)["job"].(object)
		job["required"] = slices.DeleteFunc(job["required"].([]any), func(field any) bool { return field == "cluster" }) // now optional
		checkCompatible(t, "dewar schema", old, runJSON(t, programs.Dir(t), "dewar", "schema"))
	})
}

func TestRoutes(t *testing.T) {
	eachRelease(t, func(t *testing.T, release programs.Release) {
		text, err := os.ReadFile(filepath.Join(release.Source(t), "scheduler/api/v1/openapi.json"))
		if err != nil {
			t.Fatal(err)
		}
		checkCompatible(t, "openapi.json", withoutKeys(parseJSON(t, text), "title", "description", "summary"), parseJSON(t, []byte(v1.OpenAPI)))
	})
}

// TestTaskFiles checks that the examples of a release still have the same meaning.
func TestTaskFiles(t *testing.T) {
	eachRelease(t, func(t *testing.T, release programs.Release) {
		examples := filepath.Join(release.Source(t), "examples")
		var files []string
		for _, pattern := range []string{"*.yaml", "fields/*.yaml"} {
			matches, err := filepath.Glob(filepath.Join(examples, pattern))
			if err != nil || len(matches) == 0 {
				t.Fatalf("no examples match %s: %v", pattern, err)
			}
			files = append(files, matches...)
		}
		for _, file := range files {
			for _, args := range inspectArgs(t, file) {
				checkCompatible(t, strings.Join(args, " "), runJSON(t, release.Dir(t), "dewar", args...), runJSON(t, programs.Dir(t), "dewar", args...))
			}
		}
	})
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

// checkCompatible reports what is missing or has changed. Lists may grow, except for a schema's
// required fields, processes and argv.
func checkCompatible(t *testing.T, path string, old, current any) {
	t.Helper()
	for _, problem := range breakingChanges(path, old, current) {
		t.Error(problem)
	}
}

func breakingChanges(path string, old, current any) (problems []string) {
	differs := func() []string {
		return []string{fmt.Sprintf("%s changed from %s to %s", path, abbreviate(old), abbreviate(current))}
	}
	switch old := old.(type) {
	case object:
		current, ok := current.(object)
		if !ok {
			return differs()
		}
		if alternatives, wider := current["anyOf"].([]any); wider && old["anyOf"] == nil { // the old form must be one of them
			for _, alternative := range alternatives {
				merged := maps.Clone(current)
				delete(merged, "anyOf")
				maps.Copy(merged, alternative.(object))
				if len(breakingChanges(path, old, merged)) == 0 {
					return nil
				}
			}
			return differs()
		}
		for key, value := range old {
			now, ok := current[key]
			if !ok && isRestriction(key, value) {
				continue
			}
			if !ok {
				problems = append(problems, fmt.Sprintf("%s lost %s", path, key))
				continue
			}
			if key != "pattern" { // it may accept more
				problems = append(problems, breakingChanges(path+"/"+key, value, now)...)
			}
		}
		if _, schema := old["properties"].(object); schema && old["required"] == nil && current["required"] != nil {
			problems = append(problems, fmt.Sprintf("%s now requires %s", path, abbreviate(current["required"])))
		}
	case []any:
		current, ok := current.([]any)
		if !ok {
			return differs()
		}
		exact := strings.HasSuffix(path, "/required") || strings.HasSuffix(path, "/processes") || strings.HasSuffix(path, "/argv")
		if exact && len(old) != len(current) {
			return differs()
		}
		for i, elem := range old {
			same := func(now any) bool { return len(breakingChanges(path, elem, now)) == 0 }
			if exact && same(current[i]) || !exact && slices.ContainsFunc(current, same) {
				continue
			}
			problems = append(problems, fmt.Sprintf("%s lost or changed %s", path, abbreviate(elem)))
		}
	default:
		if types, wider := current.([]any); wider && slices.Contains(types, old) { // "type": "string" has become one of several types
			return nil
		}
		if !reflect.DeepEqual(old, current) {
			return differs()
		}
	}
	return problems
}

// isRestriction reports whether a schema keyword only restricts values, so that it may be
// dropped.
func isRestriction(key string, value any) bool {
	return slices.Contains([]string{"pattern", "minimum", "maximum", "exclusiveMinimum", "maxLength", "minProperties", "maxProperties"}, key) ||
		key == "additionalProperties" && value == false
}

func abbreviate(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	if len(text) > 200 {
		return string(text[:200]) + "…"
	}
	return string(text)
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
