package pages

import (
	"context"
	"io"
	"net/http"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/core"
)

// download passes on the whole log of a task, unless the site's context ends first.
func (v *visit) download(site context.Context) {
	var t *core.Task
	var framework string
	v.Store.View(func(s *core.State) { t, framework = s.Tasks[v.r.PathValue("task")], s.Framework })
	switch {
	case v.who.Role < api.Deploy:
		v.refuseRole(api.Deploy)
	case t == nil:
		v.refuse(http.StatusNotFound, forgotten)
	case v.Logs == nil || t.Agent == "":
		http.Redirect(v.w, v.r, taskAddress(t), http.StatusSeeOther) // which says why there is none
	default:
		ctx, cancel := context.WithCancel(v.r.Context())
		defer cancel()
		defer context.AfterFunc(site, cancel)()
		err := web.Download(v.w, t.ID+".log", func(to io.Writer) error { return v.Logs.Copy(ctx, to, t.Host, v.logQuery(framework, t)) })
		if err != nil {
			v.refuse(http.StatusBadGateway, "The log cannot be read: "+plain(err.Error()))
		}
	}
}
