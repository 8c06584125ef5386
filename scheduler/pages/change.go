package pages

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/core"
)

// changePage asks whether a change is to be made.
type changePage struct {
	action
	Do, Reason, Problem string
	Size                int
	Target              web.Link
	Key                 string // with which a form that is sent twice is carried out once
	Seen                string // the job as it is when the user is asked
}

// change asks on GET, and makes the change on POST.
func (v *visit) change() {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, 16<<10)
	t, exists := v.target()
	p := changePage{Do: v.r.FormValue("do"), Reason: v.r.PostFormValue("reason"), Key: cmp.Or(v.r.PostFormValue("key"), rand.Text())}
	if j := t.job; j != nil {
		p.Size, p.Seen = j.Size, fmt.Sprint(max(j.Revision, j.Newest), "-", j.Size)
	}
	size, _ := strconv.Atoi(v.r.PostFormValue("size")) // the API refuses 0
	var fits bool
	var route string
	p.action, fits = t.action(p.Do, p.Reason, size)
	p.Target, route = t.link()
	switch {
	case !exists || !fits:
		v.refuse(http.StatusConflict, "This cannot be done now. It may have been done meanwhile: go back, and look again.")
		return
	case v.who.Role < t.role():
		v.refuseRole(t.role())
		return
	}
	code := http.StatusOK
	if v.r.Method == "POST" {
		if p.Problem = v.carryOut(&p, route); p.Problem == "" {
			http.Redirect(v.w, v.r, p.Target.To, http.StatusSeeOther)
			return
		}
		code = http.StatusConflict
	}
	v.write(code, "change.html", p.Label+": "+p.Target.Text, p, p.Target)
}

// target returns what the request is about.
func (v *visit) target() (t target, exists bool) {
	v.Store.View(func(s *core.State) {
		query := v.r.URL.Query() // the body is not read while the state is locked
		t = target{job: s.Jobs[core.Key(query.Get("job"))], host: query.Get("host"), drained: s.Drains[query.Get("host")] != nil}
	})
	if text := v.r.FormValue("instance"); text != "" {
		i, err := strconv.Atoi(text)
		t.instances = []int{i}
		return t, err == nil
	}
	return t, true
}

// carryOut makes a change, or returns why not.
func (v *visit) carryOut(p *changePage, route string) (problem string) {
	if v.who.Open {
		if v.who.Name = strings.Join(strings.Fields(v.r.PostFormValue("by")), "-"); v.who.Name == "" {
			return "Write your name, for the history."
		}
	}
	if v.r.PostFormValue("seen") != p.Seen {
		return "The job has changed since you were asked. Look at it again before you confirm."
	}
	if err := v.who.Post(v.r.Context(), route+p.route, p.Key, p.body); err != nil {
		return "The scheduler says: " + err.Error()
	}
	return ""
}
