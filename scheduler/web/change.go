package web

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

// changePage is the confirmation form for a change.
type changePage struct {
	action
	Name, Reason, Problem string
	Warning               string
	Diff                  []fieldDiff // of a revert
	Size                  string      // as the user has typed it
	Update                *updateView // in progress; may be nil
	Target                web.Link
	Key                   string // idempotency key, in case the form is submitted twice
	Version               string // see target.version
	Outdated              bool   // the form was submitted with another version, so it is not offered again
}

// serveChange shows the confirmation form on GET and applies the change on POST.
func (req *pageRequest) serveChange() {
	req.r.Body = http.MaxBytesReader(req.w, req.r.Body, 16<<10)
	t, exists := req.parseTarget()
	p := changePage{Name: req.r.FormValue("do"), Reason: req.r.PostFormValue("reason"), Key: cmp.Or(req.r.PostFormValue("key"), rand.Text())}
	if j := t.job; j != nil {
		p.Size = cmp.Or(req.r.PostFormValue("size"), strconv.Itoa(j.Size))
		if j.Update != nil {
			p.Update = &updateView{Update: j.Update}
		}
	}
	size, err := strconv.Atoi(req.r.PostFormValue("size"))
	if err != nil {
		size = -1 // the service rejects it
	}
	var applies bool
	p.action, applies = t.action(p.Name, p.Reason, size)
	p.Target = t.link()
	if !exists || !applies {
		req.renderError(http.StatusConflict, "This action is not available in the current state. It may already have been applied; go back and reload the page.")
		return
	}
	if !req.requireRole(t.permission()) {
		return
	}
	if p.Name == "drain" {
		p.Warning = text.Printable(jobs.DrainWarning(t.host, req.volumesOf(service.NoJob)))
	}
	if p.Name == "revert" {
		p.Diff = req.diffRevert(t)
	}
	p.Version = t.version(p.Name, p.Warning)
	code := http.StatusOK
	if req.r.Method == http.MethodPost {
		p.Problem = req.applyChange(&p)
		if p.Problem == "" {
			http.Redirect(req.w, req.r, p.Target.To, http.StatusSeeOther)
			return
		}
		code = http.StatusConflict
	}
	req.render(code, "change.html", p.Label+": "+p.Target.Text, p, p.Target)
}

// parseTarget returns the target named in the request.
func (req *pageRequest) parseTarget() (t target, exists bool) {
	req.reader.View(func(s *fsm.State) {
		query := req.r.URL.Query() // the body is not read while the state is locked
		t = target{job: s.Jobs[fsm.Key(query.Get("job"))], host: query.Get("host"), drain: s.Drains[query.Get("host")]}
		if t.job != nil {
			t.stopped = stoppedInstances(s, t.job)
		}
	})
	t.revision, _ = strconv.Atoi(req.r.URL.Query().Get("revision")) // no action applies to revision 0
	if number := req.r.FormValue("instance"); number != "" {
		i, err := strconv.Atoi(number)
		t.instances = []int{i}
		return t, err == nil
	}
	return t, true
}

// applyChange applies a change. On failure it returns a message for the user.
func (req *pageRequest) applyChange(p *changePage) (problem string) {
	req.visitor.Principal = req.visitor.WithName(strings.Join(strings.Fields(req.r.PostFormValue("by")), "-"))
	if req.visitor.AuthDisabled && req.visitor.Name == "" {
		return "Enter your name for the audit log."
	}
	caller := service.Caller{Principal: req.visitor.Principal, IdempotencyKey: p.Key}
	if req.r.PostFormValue("seen") != p.Version {
		req.reader.View(func(s *fsm.State) { p.Outdated = !caller.HasUsedKey(s) }) // a double click outdates its own form
	}
	if p.Outdated {
		return p.Target.Text + " has changed since this form was loaded, so the change was not applied."
	}
	if _, err := p.apply(req.r.Context(), req.svc, caller); err != nil {
		return "The change failed: " + err.Error()
	}
	return ""
}
