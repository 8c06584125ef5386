package jobs

import (
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// DiffScripts returns the changed command lines that span several lines. task.Diff shows only an excerpt
// of them. prefix is the path of the task in the diff, such as "task." for a job.
func DiffScripts(prefix string, current, desired *task.Task) (scripts []v1.ScriptDiff) {
	before := map[string]string{}
	for _, p := range current.Processes {
		before[p.Name] = p.Cmdline
	}
	for _, p := range desired.Processes {
		if old, exists := before[p.Name]; exists && old != p.Cmdline && strings.Contains(old+p.Cmdline, "\n") {
			scripts = append(scripts, v1.ScriptDiff{Field: prefix + "processes[" + p.Name + "].cmdline", Old: old, New: p.Cmdline})
		}
	}
	return scripts
}

// RedactScripts hides the credentials of URLs, and omits the scripts that then show no change.
func RedactScripts(scripts []v1.ScriptDiff) (redacted []v1.ScriptDiff) {
	for _, s := range scripts {
		s.Old = text.RedactURLs(s.Old)
		s.New = text.RedactURLs(s.New)
		if s.Old != s.New {
			redacted = append(redacted, s)
		}
	}
	return redacted
}
