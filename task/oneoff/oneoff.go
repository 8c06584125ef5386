package oneoff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Marker follows the name of the original in the name of a one-off task or job.
const Marker = ".exec"

// Placeholder returns the command of a task that only waits to be entered.
func Placeholder() []string { return []string{"sleep", "2147483647"} }

// Derive returns a task that runs argv once, in the environment of one process of t. process may be
// empty if all have the same environment. The result shares maps and slices with t.
func Derive(t *task.Task, process string, argv []string) (task.Task, error) {
	model, err := selectProcess(t, process)
	if err != nil {
		return task.Task{}, err
	}
	p := task.DefaultProcess()
	p.Name = model.Name
	p.Argv = argv
	p.Env = model.Env
	p.Secrets = model.Secrets
	p.SecretFiles = model.SecretFiles
	p.User = model.User
	p.Attributes = model.Attributes
	p.Logger.Rotate.Backups = 1 // unused, but an agent's settings replace the default logger, and might discard output

	derived := task.DefaultTask()
	derived.Name = t.Name[:min(len(t.Name), task.MaxName-len(Marker))] + Marker
	derived.Processes = []task.Process{p}
	derived.Resources = t.Resources
	derived.NoNewPrivs = t.NoNewPrivs
	derived.Isolation = t.Isolation
	derived.User = t.User
	derived.DiskAction = t.DiskAction
	derived.Artifacts = t.Artifacts
	derived.Files = t.Files
	derived.Attributes = t.Attributes
	return derived, nil
}

func selectProcess(t *task.Task, name string) (*task.Process, error) {
	var names []string
	for _, p := range t.Processes {
		names = append(names, p.Name)
	}
	if name != "" {
		i := slices.Index(names, name)
		if i < 0 {
			return nil, fmt.Errorf("no process %s (processes: %s)", task.Quote(name), strings.Join(names, ", "))
		}
		return &t.Processes[i], nil
	}
	first := &t.Processes[0]
	for i := range t.Processes {
		if setting := firstDifference(t, first, &t.Processes[i]); setting != "" {
			return nil, fmt.Errorf("the processes differ in %s; select one with --process: %s", setting, strings.Join(names, ", "))
		}
	}
	return first, nil
}

// firstDifference names a setting that would make a command behave differently in two processes, or
// returns "".
func firstDifference(t *task.Task, a, b *task.Process) string {
	switch {
	case t.ImageOf(*a) != t.ImageOf(*b):
		return "image"
	case cmp.Or(a.User, t.User) != cmp.Or(b.User, t.User):
		return "user"
	case cmp.Or(a.Cwd, t.Cwd) != cmp.Or(b.Cwd, t.Cwd):
		return "cwd"
	case !maps.Equal(a.Env, b.Env):
		return "env"
	case !maps.Equal(a.Secrets, b.Secrets), !maps.Equal(a.SecretFiles, b.SecretFiles):
		return "secrets"
	}
	return ""
}
