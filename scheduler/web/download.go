package web

import (
	"context"
	"io"
	"net/http"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/web"
)

// serveDownload streams the complete log of a task.
func (req *pageRequest) serveDownload() {
	var t *fsm.Task
	var framework string
	req.reader.View(func(s *fsm.State) { t, framework = s.Tasks[req.r.PathValue("task")], s.Framework })
	key := service.NoJob
	if t != nil {
		key = t.Job
	}
	if (t != nil || !req.visitor.IsLimited()) && !req.requireRole(service.Deploy, key) {
		return
	}
	switch {
	case t == nil:
		req.renderError(http.StatusNotFound, taskExpiredMessage)
	case req.Logs == nil || t.Agent == "":
		http.Redirect(req.w, req.r, taskURL(t), http.StatusSeeOther) // that page explains why there is no log
	default:
		query := req.logQuery(framework, t)
		err := req.limitSearches(t, query, func(ctx context.Context) error {
			return web.Download(req.w, t.ID+".log", func(to io.Writer) error { return req.Logs.Copy(ctx, to, t.Host, query) })
		})
		if err != nil {
			req.renderError(http.StatusBadGateway, "Cannot read the log: "+sanitize(err.Error()))
		}
	}
}
