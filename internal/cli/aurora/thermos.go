package aurora

import "strings"

var (
	// roots are the options of all verbs.
	roots = options{"--root": value("--root"), "--mesos-root": value("--mesos-root"), "--simple": {}, "--verbosity": {valued: true}, "--json": readJSON}

	port = option{valued: true, means: func(text string) (outcome, error) {
		return outcome{args: []string{"--port", strings.Replace(text, ":", "=", 1)}}, nil
	}}
	bound = roots.with(options{"-P": port, "--port": port, "-E": value("--bind"), "--environment": value("--bind"), "--task": value("--task")})

	running = bound.with(options{
		"--user": value("--user"), "--task_id": value("--task-id"), "--daemon": flag("--detach"),
		"--sandbox":       cannot(true, "a task has its sandbox in its own directory, below --root"),
		"--enable_chroot": cannot(false, "write isolation into the file"),
	})
)

var thermosVerbs = []verb{
	{name: "run", takes: "FILE", does: "run FILE", options: running},
	{name: "simplerun", takes: "COMMAND+", does: "simplerun -- COMMAND", options: running.with(options{"--name": value("--task")})},
	{name: "status", takes: "REGEX*", does: "former status-matching REGEX", options: roots.with(options{"--only": value("--only")})},
	{name: "inspect", takes: "FILE", does: "inspect FILE", options: bound.with(options{"-P": {valued: true}, "--port": {valued: true}})},
	{name: "kill", takes: "REGEX+", does: "former kill-matching --now REGEX", options: roots},
	{name: "read", takes: "TASK", does: "read TASK", options: roots},
	{name: "tail", takes: "TASK PROCESS?", does: "tail --follow TASK PROCESS", options: roots.with(options{"--stderr": flag("--stderr")})},
}
