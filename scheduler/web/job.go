package web

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/web"
)

// jobPage is the page of a job.
type jobPage struct {
	jobRow
	Search     string
	Facts      [][]string
	Definition definition
	Buttons    []web.Link
	Why        []jobs.Explanation
	Update     *updateView
	Schedule   *schedule
	Instances  web.Table
	More       int // instances that are not in the table
	UsageNotes []string
	Volumes    volumeList
	SharedHost string
	Releases   web.Table
	Failures   web.Table
	Changes    []event
}

type schedule struct {
	Title string
	Next  []string
	Runs  web.Table
}

// withJob calls inspect with the job named in the request path and returns the job. If the job
// does not exist, it writes an error page and returns nil.
func (req *pageRequest) withJob(inspect func(*fsm.State, *fsm.Job)) (j *fsm.Job) {
	key := req.jobPath()
	req.reader.View(func(s *fsm.State) {
		j = s.Jobs[fsm.Key(key)]
		if j != nil {
			inspect(s, j)
		}
	})
	if j == nil {
		req.renderError(http.StatusNotFound, "Job "+task.Quote(key)+" not found. Terminated jobs are retained for at most two days.")
	}
	return j
}

func (req *pageRequest) serveJob() {
	p := &jobPage{Search: req.r.FormValue("search")}
	var tasks, listed []*fsm.Task
	var revisions v1.Revisions
	j := req.withJob(func(s *fsm.State, j *fsm.Job) {
		revisions = service.RevisionsOf(s, j)
		p.jobRow, tasks = newJobRow(s, j, 500), s.TasksOf(j.Key)
		listed = p.readInstances(s, j)
		p.SharedHost = sanitize(service.SharedHostWarning(s, j))
	})
	if j == nil {
		return
	}
	p.UsageNotes = req.addUsageColumns(&p.Instances, listed)
	p.Volumes = req.listVolumes(j.Key, func(v1.Volume) bool { return true })
	p.Facts = append(req.endpointFacts(j.Key), jobFacts(j, tasks)...)
	p.Failures = failuresTable(tasks)
	p.Buttons = req.buttons(target{job: j}, "run", "pause-schedule", "resume-schedule", "scale", "restart", "kill")
	p.Why = req.explainJob(j.Key, tasks)
	p.Definition = req.describeJob(j.Configs[j.Revision].Job)
	if u := service.LastUpdate(j); u != nil && u.Status != fsm.RolledForward {
		p.Update = req.newUpdateView(j, u)
	}
	revisions, _ = service.Redact(req.visitor.Principal, j.Key, revisions)
	p.Releases = releasesTable(j, revisions, p.Update)
	if j.Cron != nil {
		p.Schedule = req.loadSchedule(j.Key)
	}
	p.Changes, _ = req.findEvents(eventFilter{Job: j.Key, Kind: "people"}, 10)
	req.render(http.StatusOK, "job.html", string(j.Key), p, homeLink)
}

// readInstances fills in the table of instances, and returns the task of each row.
func (p *jobPage) readInstances(s *fsm.State, j *fsm.Job) []*fsm.Task {
	var first []*fsm.Task
	words, canaries := parseSearch(p.Search), query.Canaries(s, j)
	tag := func(t *fsm.Task) string {
		if canaries[t.Instance] == t {
			return "canary"
		}
		return ""
	}
	for i := range j.Size {
		slot := fsm.Slot{Job: j.Key, Instance: i}
		for _, t := range []*fsm.Task{s.Older(slot), s.Tasks[s.Instances[slot].Task]} {
			if t != nil && words.matches(strconv.Itoa(i), string(t.Status), string(service.TaskState(t)), t.Host, tag(t)) {
				p.More++
				first = insertBounded(first, t, worstTaskFirst)
			}
		}
	}
	p.More -= len(first)
	p.Instances = tasksTable("INSTANCE", first, func(t *fsm.Task) web.Cell {
		return web.Cell{Text: instanceName(t), To: instancePath(t.Job, t.Instance), Tag: tag(t), Broken: service.SeverityOf(service.TaskState(t)) == service.SeverityFailing}
	})
	return first
}

func worstTaskFirst(a, b *fsm.Task) int {
	severityA := service.SeverityOf(service.TaskState(a))
	severityB := service.SeverityOf(service.TaskState(b))
	return cmp.Or(
		cmp.Compare(severityB, severityA),
		cmp.Compare(a.Job, b.Job),
		cmp.Compare(a.Instance, b.Instance),
		cmp.Compare(a.Number, b.Number),
	)
}

func instanceName(t *fsm.Task) string {
	_, _, name := t.Job.Parts()
	return name + "/" + strconv.Itoa(t.Instance)
}

// tasksTable returns a table with a row for each task. The caller supplies the first column.
func tasksTable(head string, tasks []*fsm.Task, first func(*fsm.Task) web.Cell) web.Table {
	table := web.Table{Head: []string{head, "STATE", "SINCE", "HOST", "REVISION", "PORTS", "RESTARTS", ""}}
	for _, t := range tasks {
		row := web.Cells("", string(service.TaskState(t)), formatTime(t.Since())+formatAge(t.Since()), sanitize(t.Host), strconv.Itoa(t.Revision), "", "", statusMessage(t))
		row[0] = first(t)
		if t.Host != "" {
			row[3].To = hostURL(t.Host)
		}
		if len(t.Ports) > 0 && t.Status.Active() {
			row[5].Text = jobs.Ports(t.Ports)
		}
		if t.Health != nil && t.Health.Restarts > 0 {
			row[6].Text = strconv.Itoa(t.Health.Restarts)
		}
		table.Rows = append(table.Rows, row)
	}
	return table.WithoutRepeats().WithoutEmpty()
}

// statusMessage explains a task's status.
func statusMessage(t *fsm.Task) string {
	if t.WaitsForRestart() {
		return sanitize("check " + t.Health.Restart.Value().Check + " fails; waiting to restart since " + formatTime(t.Restart.Wait.Since))
	}
	step := service.ExplainingStep(t)
	return sanitize(cmp.Or(jobs.Message(step.Message), enumWords(step.Reason)))
}

// failuresTable lists the most recently failed tasks. Their instances may be running again.
func failuresTable(tasks []*fsm.Task) web.Table {
	failed := slices.DeleteFunc(slices.Clone(tasks), func(t *fsm.Task) bool { return t.Status != fsm.TaskFailed && t.Status != fsm.TaskLost })
	slices.SortFunc(failed, func(a, b *fsm.Task) int { return b.Since().Compare(a.Since()) })
	return tasksTable("LOG", failed[:min(len(failed), 5)], func(t *fsm.Task) web.Cell { return web.Cell{Text: instanceName(t), To: taskURL(t)} })
}

func jobFacts(j *fsm.Job, tasks []*fsm.Task) [][]string {
	config := j.Configs[j.Revision]
	facts := [][]string{
		{"Revision", fmt.Sprint(j.Revision, ", created ", formatTime(config.At), byUser(config.By))},
		{"Resources", taskview.FormatLimits(*resourcesOf(config)) + " per instance"},
		{"Contact", sanitize(config.Job.Contact)},
		{"Tier", string(config.Job.Tier)},
	}
	if sla := service.SLAOf(j, tasks, time.Now()); sla != nil {
		facts = append(facts, []string{"Uptime", jobs.Uptime(sla)})
	}
	if r := j.Rolling; r != nil {
		facts = append(facts, []string{"In progress", fmt.Sprintf("%s; %d remaining", sanitize(r.Reason), len(r.Remaining)+len(r.Down))})
	}
	if f := j.RestartFailure; f != nil {
		facts = append(facts, []string{"Restart failed", sanitize(storedMessage(f.Message))})
	}
	return slices.DeleteFunc(facts, func(fact []string) bool { return fact[1] == "" })
}

func byUser(name string) string {
	if name == "" {
		return ""
	}
	return " by " + sanitize(name)
}

func (req *pageRequest) loadSchedule(key fsm.Key) *schedule {
	c, err := req.svc.Cron(req.visitor.Principal, key, 3)
	if err != nil {
		return &schedule{Title: err.Error()}
	}
	s := &schedule{Title: c.Schedule + " in " + c.Timezone}
	if c.Held != "" {
		s.Title += ", " + c.Held
	}
	for _, t := range c.Next {
		s.Next = append(s.Next, formatTime(t))
	}
	rows := [][]string{{"DUE", "STATE", "BEGAN", "TOOK", "INSTANCES", ""}}
	for _, r := range c.Runs[:min(len(c.Runs), 20)] {
		took := ""
		if !r.Began.IsZero() && !r.Ended.IsZero() {
			took = format.Duration(r.Ended.Sub(r.Began))
		}
		state := cronRunState(r.Status, fsm.RunResult(r.Tasks))
		note := sanitize(jobs.Message(r.Why))
		rows = append(rows, []string{formatTime(r.Due), state, formatTime(r.Began), took, jobs.FormatCounts(r.Tasks), note})
	}
	s.Runs = web.NewTable(rows, nil).WithoutEmpty()
	return s
}

// resourcesOf returns the resources that each instance requests.
func resourcesOf(c *fsm.Config) *task.Resources {
	return cmp.Or(c.Job.Task.Resources, &task.Resources{})
}

// jobPath returns the job key in the URL, without validating it.
func (req *pageRequest) jobPath() string {
	return req.r.PathValue("role") + "/" + req.r.PathValue("environment") + "/" + req.r.PathValue("name")
}
