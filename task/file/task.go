package file

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// taskSpec also has the fields that are expanded into others when a file is read.
type taskSpec struct {
	task.Task
	processes []process
	artifacts []artifactSpec
	env       map[string]string
	envFiles  []envFile
}

var taskKind = kind[task.Task]{
	decode: func(d *decoder, n *node, to *task.Task) {
		var t taskSpec
		taskFields.decode(d, n, &t)
		for _, p := range t.processes {
			t.Processes = append(t.Processes, p.Process)
		}
		t.resolveArtifacts(d)
		t.resolveEnv(d, n)
		t.resolveDependencies(d, n)
		t.resolveKeepLogs(n)
		*to = t.Task
	},
	schema: tasks.schema,
}

var taskFields = tasks.kind()

// resolveEnv reads the env files, and adds the task's variables to each process.
func (t *taskSpec) resolveEnv(d *decoder, n *node) {
	for _, name := range slices.Sorted(maps.Keys(t.env)) {
		if err := task.CheckEnvName(name); err != nil {
			d.errs.add(n.positionOf(task.Path{"env", name}), "environment variable %s %s", task.Quote(name), err)
			delete(t.env, name)
		}
	}
	shared := d.withEnvFiles(t.envFiles, t.env, nil)
	d.descend("processes", func() {
		for i, p := range t.processes {
			d.descend(i, func() { t.Processes[i].Env = d.withEnvFiles(p.envFiles, p.Env, shared) })
		}
	})
	if len(shared) == 0 {
		return
	}
	for i := range t.Processes {
		if !d.spendEnv(n, shared) {
			return
		}
		p := &t.Processes[i]
		env := maps.Clone(shared)
		maps.DeleteFunc(env, func(name, _ string) bool { return p.Secrets[name] != "" || p.SecretFiles[name] != "" })
		maps.Copy(env, p.Env)
		p.Env = env
	}
	d.taskEnv[d.currentEntry()] = shared
}

// shareEnvWithCheck adds the task's variables to a task-level check that runs a command. It is
// separate from resolveEnv because a job may supply the check.
func shareEnvWithCheck(c *task.Check, shared map[string]string) {
	if len(shared) == 0 || c == nil || c.Shell == "" && len(c.Argv) == 0 {
		return
	}
	env := maps.Clone(shared)
	maps.Copy(env, c.Env)
	c.Env = env
}

// resolveKeepLogs sets the default of keep_logs. Every release prints and submits a process with all
// of its defaults, so a mode beside rotate and stop_to is not a choice.
func (t *taskSpec) resolveKeepLogs(n *node) {
	if n.field("keep_logs") != nil {
		return
	}
	for i, p := range t.Processes {
		process := n.follow(task.Path{"processes", i})
		logger := process.follow(task.Path{"logger"})
		printed := logger.field("rotate") != nil && process.field("stop_to") != nil
		if p.Logger.Mode == task.LogStandard && logger.field("mode") != nil && !printed {
			t.KeepLogs = append(t.KeepLogs, p.Name)
		}
	}
}

// edgeKind leaves When empty for a name alone; resolveDependencies sets it.
var edgeKind = orScalar(edges.kind(), converted(text, func(name string) task.Edge { return task.Edge{Process: name} }))

// resolveDependencies chooses the condition of each dependency that is only a name.
func (t *taskSpec) resolveDependencies(d *decoder, n *node) {
	byName := make(map[string]*task.Process, len(t.Processes))
	for i := range t.Processes {
		byName[t.Processes[i].Name] = &t.Processes[i]
	}
	for i, p := range t.Processes {
		for j := range p.After {
			e, from := &p.After[j], byName[p.After[j].Process]
			written := n.follow(task.Path{"processes", i, "after", j})
			if e.When != "" || from == nil || written.kind != scalar {
				continue
			}
			longRunning := from.Daemon || from.Ephemeral
			switch {
			case longRunning && len(from.Checks) > 0:
				e.When = task.WhenHealthy
			case longRunning:
				e.When = task.WhenStarted
			case len(from.Checks) > 0:
				d.warn(written.pos, "process %s waits for %s to finish: use {process: %s, when: healthy} if it is a server, or {process: %[3]s, when: success} to confirm", task.Quote(p.Name), task.Quote(from.Name), from.Name)
			}
		}
	}
}
