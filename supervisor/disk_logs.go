package supervisor

import (
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

// A service's logs are written in segments, so that sandbox.TrimLogs can delete the oldest output
// and keep the rest.
const (
	segmentsPerProcess = 16 // so the files that are being written use at most 1/8 of the limit
	minSegmentSize     = 64 << 10
	maxSegments        = 1000 // enough that the shim deletes none, also after the limit is raised
)

// logger returns the log settings for a new run of p in a task with the given disk limit. A rotation
// that is configured stays as it is if it fits the limit or has small files.
func (l *launchedTask) logger(p *task.Process, limit task.Size) task.Logger {
	logger := p.Logger
	if limit == 0 || !l.TrimsLogs(p.Name) {
		return logger
	}
	segments := min(segmentsPerProcess*len(l.Task.Processes), maxSegments/4)
	size := max(limit/task.Size(segments), minSegmentSize)
	fits := limit/max(logger.Rotate.LogSize, 1) > task.Size(logger.Rotate.Backups)
	if logger.Mode == task.LogRotate && (fits || logger.Rotate.LogSize <= size) {
		return logger
	}
	logger.Mode = task.LogRotate
	logger.Rotate = task.Rotate{LogSize: size, Backups: maxSegments}
	return logger
}

// logTrimmer returns the watcher's Reclaim function, or nil if all logs must be kept.
func (l *diskLimit) logTrimmer() func(used, limit int64) int64 {
	var processes []string
	for _, p := range l.launch.Task.Processes {
		if l.launch.TrimsLogs(p.Name) {
			processes = append(processes, p.Name)
		}
	}
	if len(processes) == 0 {
		return nil
	}
	config := *l.config // for the watcher's goroutine
	return func(used, limit int64) int64 {
		freed, err := sandbox.TrimLogs(config.Dir, processes, used, limit)
		if err != nil {
			config.logf("%v", err)
		}
		return freed
	}
}
