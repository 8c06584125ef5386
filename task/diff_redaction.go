package task

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/internal/text"
)

// Redaction keeps passwords out of a diff that a command prints, because that often ends up in a
// pipeline's log. It changes only how values are shown, not which differences are found. A nil
// Redaction shows everything. Any other hides the credentials of URLs, and every value in env that
// may be from an env_file.
type Redaction struct {
	// EnvFileNames lists the variables that the new side has read from an env_file.
	EnvFileNames []string

	// OldEnvFileNames is the same for the old side, or nil if that is unknown. An old value is then
	// shown only if the new side has no env_file, and still sets the variable.
	OldEnvFileNames []string

	// AllEnv hides all values in env. It is for stored jobs of which one has unknown EnvFileNames.
	AllEnv bool
}

// hiddenValue is a string that is compared, but not shown.
type hiddenValue string

// Diff is like the function Diff.
func (r *Redaction) Diff(a, b Task) []string { return formatDifferences(r.Compare(a, b)) }

// Compare is like Diff, but returns the parts of each line.
func (r *Redaction) Compare(a, b Task) []Difference { return r.compare(taskFields(a), taskFields(b)) }

// DiffJobs is like the function DiffJobs.
func (r *Redaction) DiffJobs(a, b Job) []string { return formatDifferences(r.CompareJobs(a, b)) }

// CompareJobs is like DiffJobs, but returns the parts of each line.
func (r *Redaction) CompareJobs(a, b Job) []Difference { return r.compare(jobFields(a), jobFields(b)) }

func (r *Redaction) compare(a, b map[string]any) []Difference {
	if r != nil {
		r.hideEnv(a, b)
	}
	d := diff{redacts: r != nil}
	d.objects("", a, b)
	return d.found
}

// hideEnv changes the type of the values that must not be shown to hiddenValue.
func (r *Redaction) hideEnv(before, after map[string]any) {
	fromFile := nameSet(r.EnvFileNames)
	wasFromFile := nameSet(r.OldEnvFileNames)
	kept := map[string]bool{}
	hideValues(after, func(name string) bool {
		kept[name] = true
		return r.AllEnv || fromFile[name]
	})
	hideValues(before, func(name string) bool {
		if r.OldEnvFileNames == nil {
			return r.AllEnv || len(fromFile) > 0 || !kept[name]
		}
		return r.AllEnv || wasFromFile[name] || fromFile[name]
	})
}

func nameSet(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// hideValues calls isHidden for each variable of each env in the JSON value v.
func hideValues(v any, isHidden func(name string) bool) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			hideValues(item, isHidden)
		}
	case map[string]any:
		for _, field := range v {
			hideValues(field, isHidden)
		}
		env, _ := v["env"].(map[string]any)
		for name, value := range env {
			if s, ok := value.(string); ok && isHidden(name) {
				env[name] = hiddenValue(s)
			}
		}
	}
}

// redactJSON returns a copy of the JSON value v without hidden values and the credentials of URLs.
func redactJSON(v any) any {
	switch v := v.(type) {
	case hiddenValue:
		return text.Redacted
	case string:
		return text.RedactURLs(v)
	case fileContent:
		return text.RedactURLs(string(v))
	case []any:
		items := slices.Clone(v)
		for i, item := range v {
			items[i] = redactJSON(item)
		}
		return items
	case map[string]any:
		fields := maps.Clone(v)
		for key, field := range v {
			fields[key] = redactJSON(field)
		}
		return fields
	}
	return v
}
