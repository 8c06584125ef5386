package file

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// process also has the fields that are expanded into others when a file is read.
type process struct {
	task.Process
	restart restart
	envFile string
}

var processKind = kind[task.Process]{
	decode: func(d *decoder, n *node, to *task.Process) {
		var p process
		processFields.decode(d, n, &p)
		p.repeat(d, n)
		p.readEnv(d, n)
		*to = p.Process
	},
	schema: processes.schema,
}

var processFields = processes.kind()

// restart is one word for the fields that say whether a process runs again.
type restart string

const (
	never     restart = "never" // as without restart
	onFailure restart = "on-failure"
	always    restart = "always"
)

var restarts = checkedChoice(never, onFailure, always)

// checkedChoice is a choice that task.Validate never sees.
func checkedChoice[T ~string](of ...T) kind[T] {
	return kind[T]{
		decode: parsed("a word", nil, func(text string) (T, error) {
			if err := task.CheckChoice(T(text), of); err != nil {
				return "", fmt.Errorf("it %w", err)
			}
			return T(text), nil
		}).decode,
		schema: choice(of).schema,
	}
}

const (
	shortestPause = task.Duration(time.Second) // between the runs of a process; it doubles before the first retry
	longestPause  = task.Duration(time.Minute) // … of one that keeps failing
	tolerated     = 2                          // failures in a row of a check; one more restarts the process
)

// repeat expands restart. Fields that the file has win, except those for which restart is
// another word.
func (p *process) repeat(d *decoder, n *node) {
	if p.restart == "" {
		return
	}
	fail := func(format string, args ...any) {
		d.within("restart", func() { d.fail(n.field("restart").at, format, args...) })
	}
	for _, name := range []string{"daemon", "max_failures"} {
		if n.field(name) != nil {
			fail("restart is another way to write %s: keep one of the two", name)
		}
	}
	if p.Final {
		fail("restart: a final process is there to end: take restart away")
	}
	if p.restart == never {
		return
	}
	p.Daemon, p.MaxFailures = p.restart == always, 0
	if n.field("min_duration") == nil {
		p.MinDuration = shortestPause
	}
	if p.Backoff == nil && p.MinDuration > 0 {
		p.Backoff = &task.Backoff{Max: max(p.MinDuration, longestPause)}
	}
	for i := range p.Checks {
		c, written := &p.Checks[i], n.follow(n.written(task.Path{"checks", i}))
		if c.Action == "" && c.Role != task.Readiness {
			c.Action = task.Restart
		}
		if c.Action == task.Restart && written.field("max_consecutive_failures") == nil {
			c.MaxConsecutiveFailures = tolerated
		}
	}
}

// envFile is a path. It decides what is read now, so no launch can bind it later.
var envFile = kind[string]{
	decode: parsed("a path", nil, func(text string) (string, error) { return text, nil }).decode,
	schema: text.schema,
}

// readEnv adds the variables of env_file to env, whose own variables win.
func (p *process) readEnv(d *decoder, n *node) {
	if p.envFile == "" || d.readFile == nil && d.late && !d.again {
		return
	}
	env, err := d.envOf(p.envFile)
	if err != nil {
		d.within("env_file", func() { d.fail(n.field("env_file").value.at, "env_file: %s", err) })
		return
	}
	maps.Copy(env, p.Env)
	p.Env = env
}

// envOf reads a file of lines NAME=value. Empty lines and those that begin with # are left
// out, and so is a pair of quotes around a value. Errors do not quote the file, which may
// have secrets.
func (d *decoder) envOf(path string) (map[string]string, error) {
	if d.readFile == nil {
		return nil, fmt.Errorf("%s is not read here: write its variables into env", task.Quote(path))
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(d.dir, path)
	}
	data, err := d.readFile(path)
	if err != nil {
		return nil, err
	}
	env := make(map[string]string)
	for i, line := range strings.Split(string(data), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, value, found := strings.Cut(line, "=")
		if !found || name == "" || strings.ContainsAny(name, " \t") {
			return nil, fmt.Errorf("line %d of %s is not NAME=value", i+1, path)
		}
		if last := len(value) - 1; last > 0 && value[0] == value[last] && (value[0] == '"' || value[0] == '\'') {
			value = value[1:last]
		}
		if d.again {
			value = task.Escape(value)
		}
		env[name] = value
	}
	return env, nil
}
