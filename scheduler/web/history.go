package web

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

// event is a row in the history of a job, a task or a host.
type event struct {
	web.Link
	At                    time.Time
	State, By, Host, Note string
	job                   fsm.Key
	task                  *fsm.Task // set for a task event, whose Link is built only if the event is shown
	kind                  string
}

// eventFilter selects events. The zero value selects all.
type eventFilter struct {
	Job    fsm.Key
	Kind   string // people, failures, task, or a fsm.Subject
	Search string
	before uint64 // a cursor
	brief  bool   // omit transient task statuses, and all but the newest events of a noisy job
}

// Limits of a brief list.
const (
	maxNoisyRows    = 2    // for each job with cron runs or budgeted restarts, which would fill the list
	maxBriefEntries = 2000 // log entries to search
)

type historyPage struct {
	eventFilter
	Kinds  [][2]string
	Events []event
	Older  string
}

func (req *pageRequest) serveHistory() {
	p := historyPage{
		eventFilter: eventFilter{Job: fsm.Key(req.r.FormValue("job")), Kind: req.r.FormValue("kind"), Search: req.r.FormValue("search")},
		Kinds:       [][2]string{{"", "all"}, {"people", "audit log"}, {"failures", "failures"}, {"task", "tasks"}, {v1.AboutUpdate, "updates"}, {v1.AboutRun, "cron runs"}, {v1.AboutRestart, "restarts"}, {v1.AboutHost, "hosts"}},
	}
	p.before, _ = strconv.ParseUint(req.r.FormValue("before"), 10, 64) // 0, if absent, selects the newest events
	var older uint64
	p.Events, older = req.findEvents(p.eventFilter, maxRows)
	if older > 0 {
		p.Older = buildURL("/history", "job", string(p.Job), "kind", p.Kind, "search", p.Search, "before", fmt.Sprint(older))
	}
	req.render(http.StatusOK, "history.html", "Events", p)
}

// findEvents returns the newest events that match f, and the cursor before which there may be
// more. For a log entry that changed many tasks, only the first tasks are listed.
func (req *pageRequest) findEvents(f eventFilter, maxEvents int) (found []event, older uint64) {
	recent, words := req.reader.RecentEvents(), parseSearch(f.Search)
	later, noisyRows := laterStates{}, map[fsm.Key]int{}
	if f.brief {
		recent = recent[max(0, len(recent)-maxBriefEntries):]
	}
	for i := len(recent) - 1; i >= 0; i-- {
		applied := &recent[i]
		if f.Kind == "people" && f.Job != "" && service.JobOf(&applied.Event) != f.Job {
			continue
		}
		limit := len(found) + maxEvents/2
		if f.before > 0 && applied.Cursor >= f.before {
			limit = 0 // on an earlier page, but its events still supersede others
		}
		for e := range eventsOf(applied) {
			if !f.matches(&e) || len(words) > 0 && !words.matches(string(e.job), e.Text, e.State, e.By, e.Host, text.RedactURLs(e.Note)) {
				continue
			}
			superseded := later.record(&e)
			if superseded || len(found) >= limit {
				continue
			}
			if f.brief && (e.kind == v1.AboutRun || e.kind == v1.AboutRestart || noisyRows[e.job] > 0) {
				noisyRows[e.job]++
				if noisyRows[e.job] > maxNoisyRows {
					continue
				}
			}
			if e.task != nil {
				e.Link = web.Link{Text: e.task.Slot().String(), To: taskURL(e.task)}
			}
			e.At = applied.Event.At.Local()
			e.Text = sanitize(e.Text)
			e.Host = sanitize(e.Host)
			e.Note = sanitize(jobs.Message(e.Note))
			found = append(found, e)
		}
		if len(found) >= maxEvents {
			return found, applied.Cursor
		}
	}
	return found, 0
}

// laterStates maps each task, by number, to the state in the last of its events that was recorded.
type laterStates map[uint64]string

// record records an event; events must be recorded newest first. It reports whether a later
// event of the same task supersedes it, so that a start or a stop is one row.
func (later laterStates) record(e *event) (superseded bool) {
	if e.task == nil {
		return false
	}
	next, found := later[e.task.Number]
	later[e.task.Number] = e.State
	switch {
	case !found:
		return false
	case next == e.State, e.State == v1.TaskKilling && next == v1.TaskKilled:
		return true
	}
	return service.SeverityOf(fsm.Status(e.State)) < service.SeverityFailing && service.IsStarting(e.task.Events)
}

// changeState returns the state that pages show for a change to an update, a cron run, a host or a restart.
func changeState(c fsm.Change) string {
	switch c.About {
	case fsm.AboutUpdate:
		return service.UpdateStates[fsm.UpdateStatus(c.Status)]
	case fsm.AboutRun:
		return cronRunState(c.Status, c.Result)
	}
	return strings.ToUpper(c.Status)
}

func (f *eventFilter) matches(e *event) bool {
	level := service.SeverityOf(fsm.Status(e.State))
	switch {
	case f.Job != "" && e.job != f.Job, f.brief && (level == service.SeverityChanging || e.State == v1.TaskPending):
		return false
	case f.Kind == "failures":
		return level == service.SeverityFailing || e.State == service.UpdateStates[fsm.RolledBack] || e.State == service.UpdateStates[fsm.UpdateFailed]
	case f.Kind == v1.AboutHost && e.task != nil: // the log records the loss of a host only as the loss of its tasks
		return e.task.Status == fsm.TaskLost || e.task.Status == fsm.TaskPartitioned
	}
	return f.Kind == "" || f.Kind == e.kind
}

// eventsOf yields the user request in a log entry, if any, followed by the changes it caused, newest first.
func eventsOf(applied *store.AppliedEvent) iter.Seq[event] {
	return func(yield func(event) bool) {
		if e, ok := describeRequest(&applied.Event); ok && !yield(e) {
			return
		}
		for _, c := range slices.Backward(applied.Changes) {
			// A search must find the words of a message with a code, and the commands as they are shown.
			e := event{Link: jobLink(c.Job), State: changeState(c), Note: storedMessage(c.Message), job: c.Job, kind: string(c.About)}
			if c.Host != "" {
				e.Link = web.Link{Text: c.Host, To: hostURL(c.Host)}
			}
			if !yield(e) {
				return
			}
		}
		for _, t := range slices.Backward(applied.Tasks) {
			if !yield(event{State: string(service.TaskState(t)), Host: t.Host, Note: eventNote(t), job: t.Job, task: t, kind: "task"}) {
				return
			}
		}
	}
}

// eventNote explains the state of a task; a crash loop, by its last failure.
func eventNote(t *fsm.Task) string {
	if service.TaskState(t) != service.StateCrashLoop || t.Health.LastFailure.Value().Process == "" {
		return service.ExplainingStep(t).Message
	}
	return t.Health.LastFailure.Value().DescribeWithOutput()
}

// describeRequest describes an event that a user can cause. It reports false for other events.
func describeRequest(e *fsm.Event) (out event, ok bool) {
	r, ok := service.DescribeRequest(e)
	if !ok {
		return out, false
	}
	note := strings.TrimSuffix(text.RedactURLs(r.Operation)+": "+r.Reason, ": ")
	out = event{Link: jobLink(r.Job), By: cmp.Or(r.By, "anonymous"), Note: note, job: r.Job, kind: "people"}
	if r.Job == service.NoJob {
		out.Link = web.Link{Text: cmp.Or(strings.Join(r.Hosts, ", "), r.Role, "cluster"), To: "/cluster"}
	}
	return out, true
}
