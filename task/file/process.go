package file

import (
	"time"

	"github.com/dewarhq/dewar/task"
)

// process also has the fields that are expanded into others when a file is read.
type process struct {
	task.Process
	restart  restart
	envFiles []envFile
}

var processKind = kind[process]{
	decode: func(d *decoder, n *node, p *process) {
		processFields.decode(d, n, p)
		p.expandRestart(d, n)
	},
	schema: processes.schema,
}

var processFields = processes.kind()

// restart is shorthand for the fields that control whether a process runs again.
type restart string

const (
	restartNever     restart = "never" // as without restart
	restartOnFailure restart = "on-failure"
	restartAlways    restart = "always"
)

var restarts = checkedChoice(restartNever, restartOnFailure, restartAlways)

// checkedChoice is a choice that task.Validate never sees.
func checkedChoice[T ~string](options ...T) kind[T] {
	return kind[T]{
		decode: scalarKind("a string", nil, func(text string) (T, error) {
			if err := task.CheckChoice(T(text), options); err != nil {
				return "", err
			}
			return T(text), nil
		}).decode,
		schema: choice(options).schema,
	}
}

const (
	restartMinDelay      = task.Duration(time.Second) // initial delay between runs; it doubles before the first retry
	restartMaxDelay      = task.Duration(time.Minute) // maximum backoff for a process that keeps failing
	restartCheckFailures = 2                          // consecutive check failures tolerated; one more restarts the process
)

// expandRestart expands the restart shorthand. Explicit fields take precedence, except daemon
// and max_failures, which conflict with it.
func (p *process) expandRestart(d *decoder, n *node) {
	if p.restart == "" {
		return
	}
	fail := func(format string, args ...any) {
		d.descend("restart", func() { d.fail(n.field("restart").pos, format, args...) })
	}
	for _, name := range []string{"daemon", "max_failures"} {
		if n.field(name) != nil {
			fail("restart and %s are mutually exclusive", name)
		}
	}
	if p.Final {
		fail("restart: not allowed on a final process")
	}
	if p.restart == restartNever {
		return
	}
	p.Daemon, p.MaxFailures = p.restart == restartAlways, 0
	if n.field("min_duration") == nil {
		p.MinDuration = restartMinDelay
	}
	if p.Backoff == nil && p.MinDuration > 0 {
		p.Backoff = &task.Backoff{Max: max(p.MinDuration, restartMaxDelay)}
	}
	for i := range p.Checks {
		c, written := &p.Checks[i], n.follow(n.sourcePath(task.Path{"checks", i}))
		if c.Action == "" && c.Role != task.Readiness {
			c.Action = task.Restart
		}
		if c.Action == task.Restart && written.field("max_consecutive_failures") == nil {
			c.MaxConsecutiveFailures = restartCheckFailures
		}
	}
}
