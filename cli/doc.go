// Package cli assembles the dewar command from one package per command group:
//
//	run        run, simplerun
//	inspect    status, why, inspect, graph, top, metrics, read, wait, open
//	logs       logs, tail
//	taskcmd    stop, kill, start, restart, signal, pause, resize, snooze, exec, resume, rm, ...
//	taskfile   validate, schema
//	imagecmd   image
//	hostcmd    doctor, gc, upgrade, version, local
//	job, update, cron, quota, remote, cluster    commands that talk to a scheduler
//	aurora     convert, and the aurora and thermos programs
//
// They share cmdutil (arguments and hints), jobutil (the scheduler connection), host/cmdio (streams
// and exit statuses) and host/taskctl (tasks on this host). To add a command, write its constructor and
// options struct in a new file of the group's package, and list it in commands.go.
//
// The logic of deployments is apart from its commands, in host/deploy and clusterdeploy.
//
// The CLI never supervises a task. It reads task directories (package taskdir), sends
// requests to supervisors (supervisor/control), and starts shims (host/launch).
//
// With --json, stdout contains one JSON object per line. The types are declared next to their
// commands.
//
// The tests in this directory run the built binary; testdata/script holds most of them.
package cli
