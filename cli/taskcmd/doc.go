// Package taskcmd implements the commands that change a task on this host or act on its
// processes: stop, kill, start, restart, signal, pause, unpause, resize, snooze, unsnooze,
// evidence, exec, resume and rm.
package taskcmd
