package service

import (
	"strings"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// DiffScripts returns the changed command lines that span several lines. task.DiffJobs shows only
// an excerpt of them.
func DiffScripts(current, desired *task.Job) (scripts []v1.ScriptDiff) {
	before := map[string]string{}
	for _, p := range current.Task.Processes {
		before[p.Name] = p.Cmdline
	}
	for _, p := range desired.Task.Processes {
		if old, exists := before[p.Name]; exists && old != p.Cmdline && strings.Contains(old+p.Cmdline, "\n") {
			scripts = append(scripts, v1.ScriptDiff{Field: "task.processes[" + p.Name + "].cmdline", Old: old, New: p.Cmdline})
		}
	}
	return scripts
}
