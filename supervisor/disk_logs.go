package supervisor

import (
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/protocol"
)

// logTrimmer returns the watcher's Reclaim function, or nil if all logs must be kept.
//
// Unless a quota binds the task, the newest output is kept up to a twentieth of the limit, however
// little space the other files leave, because it is needed after an incident.
func (l *diskLimit) logTrimmer() func(used, limit int64) (freed, remaining int64) {
	trimmer := sandbox.LogTrimmer{Dir: l.config.Dir, Rotate: l.shim.rotateLog}
	for _, p := range l.launch.Task.Processes {
		if l.launch.TrimsLogs(p.Name) {
			trimmer.Processes = append(trimmer.Processes, p.Name)
		}
	}
	if len(trimmer.Processes) == 0 {
		return nil
	}
	if l.quota == nil || l.bypass { // otherwise these logs could make the task's own writes fail
		trimmer.MinKeep = int64(l.limit) / 20
	}
	config := *l.config // for the watcher's goroutine
	return func(used, limit int64) (freed, remaining int64) {
		freed, remaining, err := trimmer.Trim(used, limit)
		if err != nil {
			config.logf("%v", err)
		}
		return freed, remaining
	}
}

// prepareLogs tells the shim if a run's logs are trimmed. One that cannot rotate on request writes them in
// small files: the trimmer would have to cut the open file, and programs that follow it would lose lines.
func (l *diskLimit) prepareLogs(spec *protocol.Spec, process string) {
	spec.Trimmed = l.limit > 0 && l.launch.TrimsLogs(process)
	if !spec.Trimmed || !l.shim.lacksRotate() {
		return
	}
	const maxFiles = 1000 // so that the shim deletes none, also after the limit is raised
	files := min(16*len(l.launch.Task.Processes), maxFiles/4)
	size := max(int64(l.limit)/int64(files), 64<<10)
	if spec.Mode != protocol.LogRotate || spec.LogSize > max(size, int64(l.limit)/int64(spec.Backups+1)) {
		spec.Mode = protocol.LogRotate
		spec.LogSize = size
		spec.Backups = maxFiles
	}
}
