package taskview

import (
	"fmt"
	"slices"
)

// WithoutSuperseded omits each finished task that has a successor: a task with the same name, or
// of the same job instance, that was launched later or has been started since.
func WithoutSuperseded(statuses []Status) []Status {
	lineages := make(map[string][]Status)
	for _, s := range statuses {
		lineages[s.lineage()] = append(lineages[s.lineage()], s)
	}
	return slices.DeleteFunc(slices.Clone(statuses), func(s Status) bool {
		supersedes := func(other Status) bool {
			return other.Launched.After(s.Launched) || !other.State.IsTerminal() && other.Since.After(s.Since)
		}
		return s.State.IsTerminal() && s.StartRetry == nil && slices.ContainsFunc(lineages[s.lineage()], supersedes)
	})
}

// lineage returns a key that is shared by tasks that replace each other.
func (s Status) lineage() string {
	switch {
	case s.Job != "" && s.Instance != nil:
		return fmt.Sprintf("job %s/%d", s.Job, *s.Instance)
	case s.Container != nil || s.Name == "": // other frameworks give unrelated tasks the same name
		return "directory " + s.Directory
	}
	return "name " + s.Owner + "/" + s.Name
}
