package task

import "slices"

// RunsUntilStopped reports whether a process that the task waits for is restarted after every
// successful exit. Outside a job, that makes the task a service.
func (t *Task) RunsUntilStopped() bool {
	return slices.ContainsFunc(t.Processes, func(p Process) bool { return p.Daemon && !p.Ephemeral && !p.Final })
}

// TrimsLogs reports whether the oldest output of a process is discarded to keep the task within
// its disk limit, if it has one.
func (l *Launch) TrimsLogs(process string) bool {
	return l.Service && l.Task.DiskAction != DiskWarn && !slices.Contains(l.Task.KeepLogs, process)
}

func (v *validator) keepLogs() {
	indexes := v.indexes()
	for i, name := range v.KeepLogs {
		if _, found := indexes[name]; !found {
			v.add(Path{"keep_logs", i}, "keep_logs: the task has no process %s", Quote(name))
		}
	}
}
