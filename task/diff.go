package task

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Diff describes how b differs from a, one line for each difference:
//
//	processes[web].cmdline: "a" → "b"
//
// Processes are matched by name, and files by path. The result is empty for equal tasks.
func Diff(a, b Task) []string { return unredacted.Diff(a, b) }

// DiffJobs is Diff for jobs. Lines about their tasks begin with "task.".
func DiffJobs(a, b Job) []string { return unredacted.DiffJobs(a, b) }

// CompareJobs is like DiffJobs, but returns the parts of each line.
func CompareJobs(a, b Job) []Difference { return unredacted.CompareJobs(a, b) }

// unredacted is always nil.
var unredacted *Redaction

// MarkNewDefaults returns the lines of a diff, with a note on those that are also in defaults: the diff
// from a file's task or job with the old defaults to the one with the new defaults.
func MarkNewDefaults(lines, defaults []string) []string {
	marked := slices.Clone(lines)
	for i, line := range lines {
		if slices.Contains(defaults, line) {
			marked[i] += " (new default)"
		}
	}
	return marked
}

// Difference is a field that differs between two tasks or jobs.
type Difference struct {
	Field string

	// Old and New are the values as JSON, or "" if the field is not set. Long values are
	// shortened. Both are "" if the Difference stands for the remaining changed lines of a file.
	Old, New string
}

// String returns the difference as a line of Diff.
func (d Difference) String() string {
	if d.Old == "" && d.New == "" {
		return d.Field + ": more lines differ"
	}
	return d.Field + ": " + cmp.Or(d.Old, "nothing") + " → " + cmp.Or(d.New, "nothing")
}

// IsDifferenceIn reports whether a line of a diff is about a field. A line begins with the name of its field in
// every release, and the API has no other form of a Difference.
func IsDifferenceIn(line, field string) bool { return strings.HasPrefix(line, field+": ") }

func formatDifferences(differences []Difference) (lines []string) {
	for _, d := range differences {
		lines = append(lines, d.String())
	}
	return lines
}

func jobFields(j Job) map[string]any {
	t := j.Task
	j.Task = Task{}
	m := toJSONObject(j)
	m["task"] = taskFields(t)
	return m
}

type diff struct {
	redacts bool // values are shown as by redactJSON
	found   []Difference
}

// taskFields returns a task as a JSON object, with its processes keyed by name.
func taskFields(t Task) map[string]any {
	m := toJSONObject(t)
	list, _ := m["processes"].([]any)
	delete(m, "processes")
	var order []any
	for i, p := range list {
		name := t.Processes[i].Name
		m["processes["+name+"]"] = p
		formatSizes(p)
		order = append(order, name)
	}
	m["order of processes"] = order
	addFileFields(m, t)
	formatSizes(m)
	return m
}

// formatSizes replaces the numbers of bytes in the JSON object of a task or process by sizes with
// units.
func formatSizes(v any) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			formatSizes(item)
		}
	case map[string]any:
		for key, value := range v {
			switch key {
			case "resources", "io", "logger", "rotate", "storage":
				formatSizes(value)
			case "ram", "ram_soft", "swap", "disk", "read", "write", "log_size", "size":
				number, _ := value.(json.Number)
				if n, err := number.Int64(); err == nil {
					v[key] = Size(n).String()
				}
			}
		}
	}
}

// toJSONObject returns v after a round trip through JSON.
func toJSONObject(v any) map[string]any {
	var b bytes.Buffer
	if err := json.NewEncoder(&b).Encode(v); err != nil {
		return map[string]any{"task": err.Error()} // not valid JSON, for example because a number is NaN
	}
	var m map[string]any
	d := json.NewDecoder(&b)
	d.UseNumber()
	if err := d.Decode(&m); err != nil {
		return map[string]any{"task": err.Error()}
	}
	return m
}

func (d *diff) objects(path string, a, b map[string]any) {
	keys := maps.Clone(a)
	maps.Copy(keys, b)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		keyPath := key
		if path != "" {
			keyPath = path + "." + key
		}
		d.values(keyPath, a[key], b[key])
	}
}

func (d *diff) values(path string, a, b any) {
	objectA, okA := a.(map[string]any)
	objectB, okB := b.(map[string]any)
	if okA && okB {
		d.objects(path, objectA, objectB)
		return
	}
	contentA, okA := a.(fileContent)
	contentB, okB := b.(fileContent)
	if okA && okB {
		d.contents(path, contentA, contentB)
		return
	}
	before, after := compactJSON(a), compactJSON(b)
	if before == after {
		return
	}
	if d.redacts { // before the excerpt, which could cut off the start of a URL
		before = compactJSON(redactJSON(a))
		after = compactJSON(redactJSON(b))
	}
	before, after = excerptDifference(before, after)
	d.found = append(d.found, Difference{Field: path, Old: before, New: after})
}

func compactJSON(v any) string {
	if v == nil {
		return ""
	}
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return fmt.Sprint(v)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// excerptDifference shortens two long strings to the parts around their first difference.
func excerptDifference(a, b string) (string, string) {
	const contextLen, maxLen = 20, 100
	common := 0
	for common < min(len(a), len(b)) && a[common] == b[common] {
		common++
	}
	cut := func(s string) string {
		from := 0
		if len(s) > maxLen {
			from = max(0, common-contextLen)
		}
		to := min(len(s), from+maxLen)
		part := strings.ToValidUTF8(s[from:to], "")
		if from > 0 {
			part = "…" + part
		}
		if to < len(s) {
			part += "…"
		}
		return part
	}
	return cut(a), cut(b)
}
