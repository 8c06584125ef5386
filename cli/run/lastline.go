package run

import (
	"context"
	"io/fs"
	"sync/atomic"

	"github.com/dewarhq/dewar/cli/live"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// maxWatchedRuns limits the runs whose logs are watched. A terminal cannot show more.
const maxWatchedRuns = 64

// lastLineWatcher reports the latest log line of each running process. It polls, at the rate at which the
// view may change. It ignores unreadable logs, because the lines are only a preview; "dewar tail" reports
// such errors.
type lastLineWatcher struct {
	dir     task.Dir
	onLines func(map[string]string) // by process
	runs    atomic.Pointer[[]task.RunID]
}

type logID struct {
	run    task.RunID
	stream taskdir.Stream
}

// logVersion changes whenever a log is written.
type logVersion struct{ size, modified int64 }

// setRuns replaces the runs whose logs are watched.
func (w *lastLineWatcher) setRuns(runs []task.RunID) {
	w.runs.Store(new(runs[:min(len(runs), maxWatchedRuns)]))
}

// run reports new lines until ctx is done.
func (w *lastLineWatcher) run(ctx context.Context) error {
	var seen map[logID]logVersion
	for ctx.Err() == nil {
		if runs := w.runs.Load(); runs != nil {
			seen = w.report(*runs, seen)
		}
		cmdio.Sleep(ctx, live.RefreshInterval)
	}
	return context.Cause(ctx)
}

// report reports the last lines of the logs that differ from seen, and returns their current versions.
func (w *lastLineWatcher) report(runs []task.RunID, seen map[logID]logVersion) map[logID]logVersion {
	current := map[logID]logVersion{}
	lines := map[string]string{}
	for _, run := range runs {
		var newest int64
		for _, stream := range []taskdir.Stream{taskdir.Stdout, taskdir.Stderr} {
			id := logID{run, stream}
			info, err := w.stat(id)
			if err != nil {
				continue
			}
			version := logVersion{size: info.Size(), modified: info.ModTime().UnixNano()}
			current[id] = version
			if version == seen[id] || version.modified < newest {
				continue
			}
			if line, err := taskdir.LastLine(w.dir, run, stream); err == nil && line != "" {
				lines[run.Process] = line
				newest = version.modified
			}
		}
	}
	if len(lines) > 0 {
		w.onLines(lines)
	}
	return current
}

func (w *lastLineWatcher) stat(id logID) (fs.FileInfo, error) {
	f, err := taskdir.OpenLog(w.dir, id.run, id.stream)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Stat()
}
