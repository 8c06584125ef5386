package pages

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/store"
)

// event is one thing that has happened to a job, a task or a machine.
type event struct {
	web.Link
	At                    time.Time
	State, By, Host, Note string
	job                   core.Key
	task                  *core.Task // if it is about one; then Link is made only if it is shown
	kind                  string
}

// eventFilter selects events. The zero value selects all.
type eventFilter struct {
	Job    core.Key
	Kind   string // people, failures, task, or a core.Subject
	Search string
	before uint64 // a cursor
	brief  bool   // without the statuses that tasks pass through
}

type historyPage struct {
	eventFilter
	Kinds  [][2]string
	Events []event
	Older  string
}

func (v *visit) history() {
	p := historyPage{
		eventFilter: eventFilter{Job: core.Key(v.r.FormValue("job")), Kind: v.r.FormValue("kind"), Search: v.r.FormValue("search")},
		Kinds:       [][2]string{{"", "all"}, {"people", "changes by people"}, {"failures", "failures"}, {"task", "tasks"}, {"update", "updates"}, {"run", "scheduled runs"}, {"machine", "machines"}},
	}
	p.before, _ = strconv.ParseUint(v.r.FormValue("before"), 10, 64) // 0, from now on, without one
	var older uint64
	if p.Events, older = v.events(p.eventFilter, mostRows); older > 0 {
		p.Older = address("/history", "job", string(p.Job), "kind", p.Kind, "search", p.Search, "before", fmt.Sprint(older))
	}
	v.write(http.StatusOK, "history.html", "Events", p)
}

// events returns the newest events that a filter selects, and the cursor before which there may be more.
// Of one that has changed many tasks only the first are listed.
func (v *visit) events(f eventFilter, most int) (found []event, older uint64) {
	news, words := v.Store.Recent(), searchOf(f.Search)
	for i := len(news) - 1; i >= 0; i-- {
		n := &news[i]
		if f.before > 0 && n.Cursor >= f.before || f.Kind == "people" && f.Job != "" && api.About(&n.Event) != f.Job {
			continue
		}
		limit := len(found) + most/2
		for e := range eventsOf(n) {
			if !f.selects(&e) || !words.finds(string(e.job), e.Text, e.State, e.By, e.Host, e.Note) {
				continue
			}
			if e.task != nil {
				e.Link = web.Link{Text: e.task.Slot().String(), To: taskAddress(e.task)}
			}
			e.At, e.Text, e.Host, e.Note = n.Event.At.Local(), plain(e.Text), plain(e.Host), plain(e.Note)
			if found = append(found, e); len(found) == limit {
				break
			}
		}
		if len(found) >= most {
			return found, n.Cursor
		}
	}
	return found, 0
}

func (f *eventFilter) selects(e *event) bool {
	c := concernOf(core.Status(e.State))
	switch {
	case f.Job != "" && e.job != f.Job, f.brief && (c == moving || c == waiting):
		return false
	case f.Kind == "failures":
		return c == failing || e.State == string(core.RolledBack)
	}
	return f.Kind == "" || f.Kind == e.kind
}

// eventsOf returns what a user has asked for, and what has come of it.
func eventsOf(n *store.News) iter.Seq[event] {
	return func(yield func(event) bool) {
		if e, asked := requestOf(&n.Event); asked && !yield(e) {
			return
		}
		for _, c := range n.Changes {
			e := event{Link: jobLink(c.Job), State: strings.ToUpper(c.Status), Note: c.Message, job: c.Job, kind: string(c.About)}
			if c.Host != "" {
				e.Link = web.Link{Text: c.Host, To: hostAddress(c.Host)}
			}
			if !yield(e) {
				return
			}
		}
		for _, t := range slices.Backward(n.Tasks) {
			if !yield(event{State: string(t.Status), Host: t.Host, Note: api.ExplainingStep(t).Message, job: t.Job, task: t, kind: "task"}) {
				return
			}
		}
	}
}

// requestOf describes an event that users can cause.
func requestOf(e *core.Event) (out event, is bool) {
	var what, reason, subject string
	switch {
	case e.Created != nil:
		what = "create"
	case e.Scaled != nil:
		what = "scale to " + count(e.Scaled.Instances, "instance")
	case e.Restarted != nil:
		what, reason = "restart "+which(e.Restarted.Instances), e.Restarted.Reason
	case e.Killed != nil && e.Killed.OnlySchedule:
		what = "end the schedule"
	case e.Killed != nil:
		what, reason = "kill "+which(e.Killed.Instances), e.Killed.Reason
	case e.Updated != nil:
		what, reason = "update "+which(e.Updated.Instances), e.Updated.Reason
	case e.UpdateControlled != nil && e.UpdateControlled.Action != core.Pulse && e.UpdateControlled.Action != core.Hold:
		what, reason = string(e.UpdateControlled.Action)+" of the update", e.UpdateControlled.Reason
	case e.CronControlled != nil:
		what, reason = string(e.CronControlled.Action)+" of the schedule", e.CronControlled.Reason
	case e.Drained != nil:
		what, reason, subject = "drain", e.Drained.Reason, strings.Join(e.Drained.Hosts, ", ")
	case e.Activated != nil:
		what, subject = "activate", strings.Join(e.Activated.Hosts, ", ")
	case e.QuotaSet != nil:
		what, subject = "set the quota", e.QuotaSet.Role
	default:
		return out, false
	}
	out = event{By: cmp.Or(e.By, "no name"), Note: strings.TrimSuffix(what+": "+reason, ": "), job: api.About(e), kind: "people"}
	if out.Link = jobLink(out.job); out.job == "" {
		out.Link = web.Link{Text: subject, To: "/cluster"}
	}
	return out, true
}

func which(instances []int) string {
	switch len(instances) {
	case 0:
		return "all instances"
	case 1:
		return fmt.Sprint("instance ", instances[0])
	}
	return count(len(instances), "instance")
}
