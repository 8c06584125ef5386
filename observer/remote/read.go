package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/task"
)

const (
	mostLines   = 200
	longestLine = 4 << 10
	patience    = 3 * time.Second // for a search
)

// Query asks for the last lines of a task that match, or for those around a place.
type Query struct {
	Agent     string `json:"agent"` // these three are ids of Mesos
	Framework string `json:"framework"`
	Executor  string `json:"executor"`

	observer.Filter
	Around *Place `json:"around,omitempty"` // in the log of Process and Stream
}

// Place is where a line begins in a log: see observer.Line.
type Place struct {
	Run    int    `json:"run"`
	Inode  uint64 `json:"inode"`
	Offset int64  `json:"offset"`
}

// Line is a line of a log.
type Line struct {
	Place
	Process string    `json:"process"`
	Stream  string    `json:"stream"`
	At      time.Time `json:"at"`
	Text    string    `json:"text"`
}

// Log answers a Query.
type Log struct {
	Processes []string `json:"processes"` // all of the task
	Lines     []Line   `json:"lines"`     // the oldest first
}

// Read answers a query from the work directory of a Mesos agent.
func Read(ctx context.Context, mesos string, q Query) (*Log, error) {
	dir, processes, err := q.task(mesos)
	if err != nil {
		return nil, err
	}
	log := &Log{Processes: processes}
	o, err := q.Options(processes)
	switch {
	case err != nil:
		return nil, err
	case q.Around == nil:
		return log, log.last(ctx, dir, o)
	case q.Process == "" || q.Stream == "":
		return nil, errors.New("the address of a line needs a process and a stream")
	}
	return log, log.around(dir, q)
}

// Copy writes all lines that the query's filter matches, each with its time, run and stream.
func Copy(ctx context.Context, to io.Writer, mesos string, q Query) error {
	dir, processes, err := q.task(mesos)
	if err != nil {
		return err
	}
	o, err := q.Options(processes)
	if err != nil {
		return err
	}
	return observer.WriteLines(ctx, to, dir, o)
}

// task returns the directory and the processes of the task.
func (q Query) task(mesos string) (dir task.Dir, processes []string, err error) {
	if dir, err = q.dir(mesos); err != nil {
		return "", nil, err
	}
	v, err := observer.Read(dir)
	if err != nil {
		return "", nil, err
	}
	for _, p := range v.State.Processes {
		processes = append(processes, p.Name)
	}
	return dir, processes, nil
}

// dir returns the directory of the executor's latest container.
func (q Query) dir(mesos string) (task.Dir, error) {
	for _, id := range []string{q.Agent, q.Framework, q.Executor} {
		if !filepath.IsLocal(id) || id == "." || strings.Contains(id, "/") {
			return "", fmt.Errorf("%s is no id of Mesos", task.Quote(id))
		}
	}
	for _, work := range []string{mesos, filepath.Join(mesos, "agent")} { // the second if a master shares it
		runs := filepath.Join(work, "slaves", q.Agent, "frameworks", q.Framework, "executors", q.Executor, "runs")
		latest, err := os.Readlink(filepath.Join(runs, "latest"))
		if err != nil {
			continue
		}
		dir := filepath.Join(runs, filepath.Base(latest))
		if info, err := os.Lstat(dir); err == nil && info.IsDir() {
			return task.Dir(dir), nil
		}
	}
	return "", fmt.Errorf("the task has no directory below %s: it has not begun, or the agent has removed it", mesos)
}

func (log *Log) last(ctx context.Context, dir task.Dir, o observer.LinesOptions) error {
	o.Last = new(mostLines)
	ctx, cancel := context.WithTimeoutCause(ctx, patience, errors.New("the search took too long: choose a process and a stream"))
	defer cancel()
	return observer.Lines(ctx, dir, o, func(l observer.Line) error {
		log.add(l)
		return nil
	})
}

func (log *Log) around(dir task.Dir, q Query) error {
	id, stream := task.RunID{Process: q.Process, Run: q.Around.Run}, observer.Stream(q.Stream)
	f, err := observer.OpenLogFile(dir, id, stream, q.Around.Inode)
	if err != nil {
		return fmt.Errorf("open %s of %s, which rotation may have removed: %w", stream, id, err)
	}
	defer f.Close()
	lines, err := f.Around(max(0, q.Around.Offset), mostLines/2, mostLines/2)
	for _, l := range lines {
		l.RunID, l.Stream = id, stream
		log.add(l)
	}
	return err
}

func (log *Log) add(l observer.Line) {
	if len(l.Text) > longestLine {
		l.Text = l.Text[:longestLine] + "…"
	}
	log.Lines = append(log.Lines, Line{Place{l.Run, l.Inode, l.Offset}, l.Process, string(l.Stream), l.At, l.Text})
}
