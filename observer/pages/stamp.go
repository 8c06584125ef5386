package pages

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/task"
)

// older is how old the times on a page may become ("for 3m10s") while nothing changes.
const older = 30 * time.Second

// stamp returns a text that changes when a page does: see web.Events.
func (s *Site) stamp(r *http.Request, page string) string {
	return s.pace.stamp(openPage{uid(r), page}, time.Now(), func() string { return s.stampNow(r, page) })
}

func (s *Site) stampNow(r *http.Request, page string) string {
	at, err := url.ParseRequestURI(page)
	if err != nil {
		return ""
	}
	now := fmt.Sprint(time.Now().Truncate(older).Unix())
	if at.Path == "/" {
		return s.tasks.stamp() + now
	}
	id, below, _ := strings.Cut(strings.TrimPrefix(at.Path, "/tasks/"), "/")
	dir, ok := s.dirOf(id, uid(r))
	switch {
	case !ok:
		return ""
	case strings.HasPrefix(below, "logs"):
		return s.runs.stamp(dir)
	}
	return journalStamp(dir) + now
}

// journalStamp says when a task's journal was written last.
func journalStamp(dir task.Dir) string { return fmt.Sprint(versionOf(dir.Journal())) }

// latestRuns remembers which runs of tasks are the latest, until their journals change.
type latestRuns struct {
	mu    sync.Mutex
	known map[task.Dir]runsAt
}

type runsAt struct {
	journal string
	runs    []task.RunID
}

// stamp returns a text that changes when a log of the task grows, or another run begins.
func (l *latestRuns) stamp(dir task.Dir) string {
	b := journalStamp(dir)
	for _, id := range l.of(dir, b) {
		for _, stream := range []observer.Stream{observer.Stdout, observer.Stderr} {
			f, err := observer.OpenLog(dir, id, stream)
			if err != nil {
				continue // it has written nothing, or keeps no log
			}
			if info, err := f.Stat(); err == nil {
				b += fmt.Sprint(" ", info.Size(), info.ModTime().UnixNano())
			}
			_ = f.Close() // it was only looked at
		}
	}
	return b
}

func (l *latestRuns) of(dir task.Dir, journal string) []task.RunID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, known := l.known[dir]; known && at.journal == journal {
		return at.runs
	}
	const most = 1000 // of tasks whose logs were looked at; then it begins anew
	if l.known == nil || len(l.known) == most {
		l.known = make(map[task.Dir]runsAt)
	}
	at := runsAt{journal: journal}
	if v, err := observer.Read(dir); err == nil {
		for _, p := range v.State.Processes {
			if last := p.Last(); last != nil {
				at.runs = append(at.runs, task.RunID{Process: p.Name, Run: last.Run})
			}
		}
	}
	l.known[dir] = at
	return at.runs
}
