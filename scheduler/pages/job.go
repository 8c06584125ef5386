package pages

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// jobPage is the page of a job.
type jobPage struct {
	jobRow
	Search    string
	Facts     [][]string
	Buttons   []web.Link
	Why       []explanation
	Update    *update
	Schedule  *schedule
	Instances web.Table
	More      int // instances that are not in the table
	Failures  web.Table
	Changes   []event
}

// explanation says why some instances do not run.
type explanation struct {
	Title string
	Lines []string
}

type schedule struct {
	Title string
	Next  []string
	Runs  web.Table
}

// withJob calls look with the job in the request's path, and returns that. If there is none, it answers
// and returns nil.
func (v *visit) withJob(look func(*core.State, *core.Job)) (j *core.Job) {
	key := v.r.PathValue("role") + "/" + v.r.PathValue("environment") + "/" + v.r.PathValue("name")
	v.Store.View(func(s *core.State) {
		if j = s.Jobs[core.Key(key)]; j != nil {
			look(s, j)
		}
	})
	if j == nil {
		v.refuse(http.StatusNotFound, "There is no job "+task.Quote(key)+". One that has ended is remembered for two days at most.")
	}
	return j
}

func (v *visit) job() {
	p := &jobPage{Search: v.r.FormValue("search")}
	var all []*core.Task
	j := v.withJob(func(s *core.State, j *core.Job) {
		p.jobRow, all = rowOf(s, j, 500), s.TasksOf(j.Key)
		p.readInstances(s, j)
	})
	if j == nil {
		return
	}
	p.Facts, p.Failures = factsOf(j, all), failuresOf(all)
	p.Buttons = v.buttons(target{job: j}, "run", "pause-schedule", "resume-schedule", "scale", "restart", "kill")
	p.Why = v.why(j.Key, "")
	if u := lastUpdate(j); u != nil && u.Status != core.RolledForward {
		p.Update = v.updateOf(j, u)
	}
	if j.Cron != nil {
		p.Schedule = v.scheduleOf(j.Key)
	}
	p.Changes, _ = v.events(eventFilter{Job: j.Key, Kind: "people"}, 10)
	v.write(http.StatusOK, "job.html", string(j.Key), p, top)
}

func (p *jobPage) readInstances(s *core.State, j *core.Job) {
	var first []*core.Task
	words := searchOf(p.Search)
	for i := range j.Size {
		slot := core.Slot{Job: j.Key, Instance: i}
		for _, t := range []*core.Task{s.Older(slot), s.Tasks[s.Instances[slot].Task]} {
			if t != nil && words.finds(strconv.Itoa(i), string(t.Status), t.Host) {
				p.More++
				first = keepFirst(first, t, worstTaskFirst)
			}
		}
	}
	p.More -= len(first)
	p.Instances = tasksTable("INSTANCE", first, func(t *core.Task) web.Cell {
		return web.Cell{Text: instanceName(t), To: instancePath(t.Job, t.Instance)}
	})
}

func worstTaskFirst(a, b *core.Task) int {
	return cmp.Or(cmp.Compare(concernOf(b.Status), concernOf(a.Status)), cmp.Compare(a.Job, b.Job), a.Instance-b.Instance, cmp.Compare(a.Number, b.Number))
}

func instanceName(t *core.Task) string {
	_, _, name := t.Job.Parts()
	return name + "/" + strconv.Itoa(t.Instance)
}

// tasksTable has a row for each task, with a first column of the caller's.
func tasksTable(head string, tasks []*core.Task, first func(*core.Task) web.Cell) web.Table {
	table := web.Table{Head: []string{head, "STATE", "SINCE", "HOST", "REVISION", "PORTS", ""}}
	for _, t := range tasks {
		row := web.Cells("", string(t.Status), when(t.Since())+ago(t.Since()), plain(t.Host), strconv.Itoa(t.Revision), "", message(t))
		if row[0] = first(t); t.Host != "" {
			row[3].To = hostAddress(t.Host)
		}
		if len(t.Ports) > 0 && t.Status.Active() {
			row[5].Text = jobs.Ports(t.Ports)
		}
		table.Rows = append(table.Rows, row)
	}
	return table.WithoutEmpty()
}

// message says why a task has its status.
func message(t *core.Task) string {
	step := api.ExplainingStep(t)
	return plain(cmp.Or(step.Message, step.Reason))
}

// failuresOf lists the last tasks that have failed. Their instances may run again by now.
func failuresOf(all []*core.Task) web.Table {
	failed := slices.DeleteFunc(slices.Clone(all), func(t *core.Task) bool { return t.Status != core.TaskFailed && t.Status != core.TaskLost })
	slices.SortFunc(failed, func(a, b *core.Task) int { return b.Since().Compare(a.Since()) })
	return tasksTable("LOG OF", failed[:min(len(failed), 5)], func(t *core.Task) web.Cell { return web.Cell{Text: instanceName(t), To: taskAddress(t)} })
}

func factsOf(j *core.Job, all []*core.Task) [][]string {
	config := j.Configs[j.Revision]
	facts := [][]string{
		{"Revision", fmt.Sprint(j.Revision, ", ", when(config.At), by(config.By))},
		{"Each instance", show.Limits(*resourcesOf(config))},
		{"Contact", plain(config.Job.Contact)},
		{"Tier", string(config.Job.Tier)},
	}
	if sla := api.SLAOf(j, all, time.Now()); sla != nil {
		facts = append(facts, []string{"Uptime", jobs.Uptime(sla)})
	}
	if r := j.Rolling; r != nil {
		facts = append(facts, []string{"Under way", fmt.Sprintf("%s; %d to go", plain(r.Why), len(r.Left)+len(r.Away))})
	}
	return slices.DeleteFunc(facts, func(fact []string) bool { return fact[1] == "" })
}

func by(name string) string {
	if name == "" {
		return ""
	}
	return " by " + plain(name)
}

// why returns what dewar job why says: of one instance, or of those that may worry people.
func (v *visit) why(key core.Key, instance string) (all []explanation) {
	began := time.Now()
	why, err := api.Get[v1.Why](v.r.Context(), v.who, address("/v1"+jobPath(key)+"/why", "instance", instance))
	if slices.ContainsFunc(why.Instances, func(i v1.WhyInstance) bool { return i.Vetoes != nil }) {
		v.rounds.charge(time.Since(began), 0) // the leader's loop has looked at all agents for it
	}
	if err != nil { // another node leads, as the frame says, or the instance is gone
		return nil
	}
	why.Instances = slices.DeleteFunc(why.Instances, func(i v1.WhyInstance) bool {
		status := core.Status(i.Status)
		return instance == "" && concernOf(status) < waiting && status != core.TaskRunning // one that runs is listed if it is to leave and cannot
	})
	if len(why.Instances) == 0 && why.Missing == "" {
		return nil
	}
	for line := range strings.Lines(jobs.Why(&why)) {
		text := plain(strings.TrimRight(strings.TrimPrefix(line, "  "), "\n"))
		if !strings.HasPrefix(line, " ") {
			all = append(all, explanation{Title: text})
		} else {
			all[len(all)-1].Lines = append(all[len(all)-1].Lines, text)
		}
	}
	return all
}

func (v *visit) scheduleOf(key core.Key) *schedule {
	c, err := api.Get[v1.Cron](v.r.Context(), v.who, "/v1"+jobPath(key)+"/cron?next=3")
	if err != nil {
		return &schedule{Title: err.Error()}
	}
	s := &schedule{Title: c.Schedule + " in " + c.Timezone}
	if c.Held != "" {
		s.Title += ", " + c.Held
	}
	for _, t := range c.Next {
		s.Next = append(s.Next, when(t))
	}
	rows := [][]string{{"DUE", "STATE", "BEGAN", "ENDED", "INSTANCES", ""}}
	for _, r := range c.Runs[:min(len(c.Runs), 20)] {
		if r.Tasks[string(core.TaskFailed)]+r.Tasks[string(core.TaskLost)] > 0 {
			r.Status = "failed"
		}
		rows = append(rows, []string{when(r.Due), strings.ToUpper(r.Status), when(r.Began), when(r.Ended), jobs.Tally(r.Tasks), plain(r.Why)})
	}
	s.Runs = web.NewTable(rows, nil).WithoutEmpty()
	return s
}

// resourcesOf returns what each instance asks for.
func resourcesOf(c *core.Config) *task.Resources {
	return cmp.Or(c.Job.Task.Resources, &task.Resources{})
}
