package remote

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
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

	Process string `json:"process,omitempty"` // "": all
	Stream  string `json:"stream,omitempty"`  // "": both
	Grep    string `json:"grep,omitempty"`    // a regular expression, whatever the case
	Around  *Place `json:"around,omitempty"`  // in the log of Process and Stream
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
	dir, err := q.dir(mesos)
	if err != nil {
		return nil, err
	}
	v, err := observer.Read(dir)
	if err != nil {
		return nil, err
	}
	log := &Log{}
	for _, p := range v.State.Processes {
		log.Processes = append(log.Processes, p.Name)
	}
	if (q.Process != "" || q.Around != nil) && !slices.Contains(log.Processes, q.Process) {
		return nil, errors.New("the task has no process " + task.Quote(q.Process))
	}
	if s := observer.Stream(q.Stream); (s != "" || q.Around != nil) && s != observer.Stdout && s != observer.Stderr {
		return nil, fmt.Errorf("invalid stream %s: use stdout or stderr", task.Quote(q.Stream))
	}
	if q.Around != nil {
		return log, log.around(dir, q)
	}
	return log, log.last(ctx, dir, q)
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

func (log *Log) last(ctx context.Context, dir task.Dir, q Query) error {
	o := observer.LinesOptions{Last: new(mostLines)}
	if q.Process != "" {
		o.Processes = []string{q.Process}
	}
	if q.Stream != "" {
		o.Streams = []observer.Stream{observer.Stream(q.Stream)}
	}
	if q.Grep != "" {
		match, err := regexp.Compile("(?i)" + q.Grep)
		if err != nil {
			return err
		}
		o.Match = func(l observer.Line) bool { return match.MatchString(l.Text) }
	}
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
