package web

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/web"
)

const (
	mergedLogLines     = 200
	mergedLogLineSize  = 4 << 10
	mergedLogTimeout   = 15 * time.Second
	mergedLogInstances = 100 // each refresh of the page reads from all of them
)

// logsPage is the merged logs of a job's instances.
type logsPage struct {
	Key fsm.Key
	taskdir.Filter
	Processes []string
	Shown     int // number of instances, if the job has more

	Lines    []v1.LogLine
	Warnings []string

	Forbidden, NotConfigured bool
	Problem                  string // other reasons why there is no log
}

func (req *pageRequest) serveLogs() {
	j := req.withJob(func(*fsm.State, *fsm.Job) {})
	if j == nil {
		return
	}
	p := &logsPage{Key: j.Key, Processes: service.ProcessNames(j), Forbidden: !req.visitor.Can(service.Deploy, j.Key)}
	p.Filter = taskdir.Filter{Process: req.r.FormValue("process"), Stream: req.r.FormValue("stream"), Grep: req.r.FormValue("grep")}
	if j.Size > mergedLogInstances {
		p.Shown = mergedLogInstances
	}
	if !p.Forbidden {
		err := req.readMergedLogs(p)
		p.NotConfigured = errors.Is(err, service.ErrNoObservers)
		if err != nil {
			p.Problem = sanitize(err.Error())
		}
	}
	req.render(http.StatusOK, "logs.html", "Logs of "+string(j.Key), p, homeLink, jobLink(j.Key))
}

func (req *pageRequest) readMergedLogs(p *logsPage) error {
	stream, err := req.svc.Logs(req.visitor.Principal, p.Key, p.query())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(req.r.Context(), mergedLogTimeout, errors.New("search timed out; select a process and a stream"))
	defer cancel()
	return stream.Run(ctx, func(batch *v1.LogBatch) error {
		for _, l := range batch.Lines {
			l.Line, l.Base64 = text.Truncate(l.Line, mergedLogLineSize), ""
			p.Lines = append(p.Lines, l)
		}
		for _, w := range batch.Warnings {
			p.Warnings = append(p.Warnings, sanitize(w.Message))
		}
		return nil
	})
}

func (p *logsPage) query() v1.LogQuery {
	q := v1.LogQuery{Stream: p.Stream, Lines: new(mergedLogLines)}
	if p.Process != "" {
		q.Processes = []string{p.Process}
	}
	if p.Grep != "" {
		q.Grep = "(?i)" + p.Grep
	}
	for i := range p.Shown {
		q.Instances = append(q.Instances, i)
	}
	return q
}

// Rows returns the lines of the log. Each links to the log of its task.
func (p *logsPage) Rows() template.HTML {
	var rows web.LogRows
	for _, l := range p.Lines {
		rows.Add(web.LogRow{
			At: l.Time, Run: fmt.Sprintf("%d %s/%d", l.Instance, l.Process, l.Run), Text: l.Line, Stderr: l.Stream == string(taskdir.Stderr),
			To: buildURL(instancePath(p.Key, l.Instance), "task", l.Task, "process", l.Process),
		})
	}
	return rows.HTML()
}
