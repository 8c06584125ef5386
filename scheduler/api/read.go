package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// key returns the key of the job in the path.
func (c *call) key() core.Key {
	return core.Key(c.PathValue("role") + "/" + c.PathValue("environment") + "/" + c.PathValue("name"))
}

// matching returns a filter for the pattern in the query parameter job.
func (c *call) matching() (func(core.Key) bool, error) {
	pattern := c.URL.Query().Get("job")
	if pattern == "" {
		return func(core.Key) bool { return true }, nil
	}
	if _, err := path.Match(pattern, ""); err != nil || strings.Count(pattern, "/") != 2 {
		return nil, refusal(http.StatusBadRequest, "job", "job is %s: write ROLE/ENVIRONMENT/NAME, with * for any of them, as in www/prod/*", task.Quote(pattern))
	}
	return func(key core.Key) bool {
		ok, _ := path.Match(pattern, string(key)) // the pattern was checked above
		return ok
	}, nil
}

// number returns a query parameter that is an integer from 0, or missing if it is absent.
func (c *call) number(name string, missing int) (int, error) {
	text := c.URL.Query().Get(name)
	if text == "" {
		return missing, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > math.MaxInt32 {
		return 0, refusal(http.StatusBadRequest, name, "%s is %s: write a whole number, from 0 on", name, task.Quote(text))
	}
	return n, nil
}

// known returns an error for unknown and for repeated query parameters.
func (c *call) known(r *route) error {
	query, err := url.ParseQuery(c.URL.RawQuery)
	if err != nil {
		return refusal(http.StatusBadRequest, "", "read the query: %v", err)
	}
	for name, values := range query {
		if len(values) > 1 {
			return refusal(http.StatusBadRequest, name, "%s is there %d times: write it once", task.Quote(name), len(values))
		}
		if !slices.ContainsFunc(r.query, func(p parameter) bool { return p.name == name }) {
			var names []string
			for _, p := range r.query {
				names = append(names, p.name)
			}
			hint := ""
			if near := task.Nearest(name, names); near != "" {
				hint = "; did you mean " + near + "?"
			}
			return refusal(http.StatusBadRequest, name, "nothing here is asked by %s%s", task.Quote(name), hint)
		}
	}
	return nil
}

func (c *call) jobs() (any, error) {
	match, err := c.matching()
	if err != nil {
		return nil, err
	}
	list := []v1.Job{}
	c.Store.View(func(s *core.State) {
		for key, j := range s.Jobs {
			if match(key) {
				list = append(list, lineOf(s, j))
			}
		}
	})
	slices.SortFunc(list, func(a, b v1.Job) int { return cmp.Compare(a.Key, b.Key) })
	return v1.Jobs{Jobs: list}, nil
}

// lineOf returns the entry of a job in a list.
func lineOf(s *core.State, j *core.Job) v1.Job {
	config := &j.Configs[j.Revision].Job
	line := v1.Job{
		Key: string(j.Key), Cluster: config.Cluster, Service: config.Service, Instances: j.Size,
		Tasks: map[string]int{}, Revision: j.Revision, Created: j.Created, Cron: config.CronSchedule,
	}
	for status, n := range s.Counts(j.Key) {
		line.Tasks[string(status)] = n
	}
	return line
}

// missing returns the error for an unknown job, with a similar name if there is one. A
// node that does not lead redirects instead, because the leader may know a job that was
// created a moment ago.
func (c *call) missing(key core.Key) error {
	if leader, known := c.Store.Leader(); c.Store.Age() > 0 && known && leader.URL != "" {
		return c.redirect(leader, true)
	}
	var names []string
	c.Store.View(func(s *core.State) {
		for other := range s.Jobs {
			names = append(names, string(other))
		}
	})
	hint := ""
	if near := task.Nearest(string(key), names); near != "" {
		hint = "; did you mean " + near + "?"
	}
	return refusal(http.StatusNotFound, "", "there is no job %s%s", task.Quote(string(key)), hint)
}

// view is a job with its instances and their newest tasks, which may be nil.
type view struct {
	*core.Job
	line      v1.Job
	instances []*core.Instance
	tasks     []*core.Task
	all       []*core.Task // that are remembered
	older     []*core.Task // by instance: see core.State.Older
	framework string
	cursor    uint64
}

func (c *call) look(key core.Key) (*view, error) {
	var v *view
	cursor := c.Store.View(func(s *core.State) {
		j := s.Jobs[key]
		if j == nil {
			return
		}
		v = &view{Job: j, line: lineOf(s, j), framework: s.Framework, all: s.TasksOf(key)}
		for i := range j.Size {
			slot := core.Slot{Job: key, Instance: i}
			inst := s.Instances[slot]
			v.instances = append(v.instances, inst)
			v.tasks = append(v.tasks, s.Tasks[inst.Task])
			v.older = append(v.older, s.Older(slot))
		}
	})
	if v == nil {
		return nil, c.missing(key)
	}
	v.cursor = cursor
	return v, nil
}

func (c *call) status() (any, error) {
	v, err := c.look(c.key())
	if err != nil {
		return nil, err
	}
	out := v1.JobStatus{Job: v.line, Contact: v.Configs[v.Revision].Job.Contact, Due: due(v.Job), SLA: SLAOf(v.Job, v.all, time.Now()), Each: []v1.Instance{}, Cursor: cursorText(v.cursor)}
	if v.Rolling != nil {
		out.Rolling = v.Rolling.Why
	}
	if u := v.Update; u != nil {
		reached := "good"
		if u.Back() {
			reached = "as they were"
		}
		out.Rolling = fmt.Sprintf("update to revision %d: %s, %d of %d instances are %s", u.Revision, u.Status, u.Next-u.Flight-u.Failed, len(u.Order), reached)
	}
	for i, inst := range v.instances {
		one := v1.Instance{Instance: i, Wanted: string(inst.Wanted)}
		if t := v.tasks[i]; t != nil {
			told := c.taskOf(t, v.Configs[t.Revision], v.framework, 0)
			one.Task = &told
		}
		if t := v.older[i]; t != nil {
			told := c.taskOf(t, v.Configs[t.Revision], v.framework, 0)
			one.Older = &told
		}
		out.Each = append(out.Each, one)
	}
	if c.Page != nil && strings.Contains(c.Header.Get("Accept"), "text/html") {
		return nil, c.page(c.Page(&out))
	}
	return out, nil
}

// page sends text to a browser, and makes it reload every five seconds.
func (c *call) page(text string) error {
	h := c.w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Refresh", "5")
	_, _ = io.WriteString(c.w, text) // the client may have disconnected
	return errSaid
}

func (c *call) config() (any, error) {
	v, err := c.look(c.key())
	if err != nil {
		return nil, err
	}
	j := v.Configs[v.Revision].Job
	j.Instances = sizeOf(v.Job)
	c.hideSecrets(&j)
	return map[string][]task.Job{"jobs": {j}}, nil
}

// sizeOf returns the number of instances in the file of a job. Only scale changes that, so it is
// that of the configuration if the job has a schedule, or instances: all.
func sizeOf(j *core.Job) int {
	if j.Cron != nil || j.Configs[j.Revision].Job.Everywhere {
		return j.Configs[j.Revision].Job.Instances
	}
	return j.Size
}

func (c *call) history() (any, error) {
	key := c.key()
	instance, err := c.number("instance", -1)
	if err != nil {
		return nil, err
	}
	var j *core.Job
	var found []*core.Task
	var framework string
	c.Store.View(func(s *core.State) {
		j, framework = s.Jobs[key], s.Framework
		for _, t := range s.Tasks {
			if t.Job == key && (instance < 0 || t.Instance == instance) {
				found = append(found, t)
			}
		}
	})
	if j == nil {
		return nil, c.missing(key)
	}
	if instance >= j.Size && len(found) == 0 { // tasks of an instance that was removed by scaling are remembered for a while
		return nil, noInstance(j, instance)
	}
	newestFirst(found)
	out := v1.Tasks{Tasks: []v1.Task{}}
	for _, t := range found {
		out.Tasks = append(out.Tasks, c.taskOf(t, j.Configs[t.Revision], framework, len(t.Events)))
	}
	return out, nil
}

func noInstance(j *core.Job, instance int) error {
	return refusal(http.StatusNotFound, "instance", "the job %s has no instance %d: it has 0 to %d", j.Key, instance, j.Size-1)
}

func newestFirst(tasks []*core.Task) {
	slices.SortFunc(tasks, func(a, b *core.Task) int { return cmp.Compare(b.Number, a.Number) })
}

func (c *call) tasks() (any, error) {
	match, err := c.matching()
	if err != nil {
		return nil, err
	}
	limit, err := c.number("limit", 1000)
	if err != nil {
		return nil, err
	}
	q := c.URL.Query()
	status, agent := core.Status(strings.ToUpper(q.Get("status"))), q.Get("agent")
	if status != "" && status != "ACTIVE" && !slices.Contains(core.Statuses, status) {
		return nil, refusal(http.StatusBadRequest, "status", "status is %s: write active, or one of %v", task.Quote(string(status)), core.Statuses)
	}
	var all []*core.Task
	var framework string
	jobs := map[core.Key]*core.Job{}
	c.Store.View(func(s *core.State) {
		framework = s.Framework
		for key, j := range s.Jobs {
			jobs[key] = j
		}
		all = make([]*core.Task, 0, len(s.Tasks))
		for _, t := range s.Tasks {
			all = append(all, t)
		}
	})
	all = slices.DeleteFunc(all, func(t *core.Task) bool {
		return status == "ACTIVE" && !t.Status.Active() || status != "" && status != "ACTIVE" && t.Status != status ||
			agent != "" && agent != t.Agent && agent != t.Host || !match(t.Job)
	})
	newestFirst(all)
	out := v1.Tasks{Tasks: []v1.Task{}}
	for _, t := range all[:min(len(all), limit)] {
		out.Tasks = append(out.Tasks, c.taskOf(t, configOf(jobs[t.Job], t), framework, 0))
	}
	return out, nil
}

func configOf(j *core.Job, t *core.Task) *core.Config {
	if j == nil {
		return nil
	}
	return j.Configs[t.Revision]
}

func (c *call) task() (any, error) {
	id := c.PathValue("id")
	var t *core.Task
	var config *core.Config
	var framework string
	c.Store.View(func(s *core.State) {
		if t, framework = s.Tasks[id], s.Framework; t != nil {
			config = configOf(s.Jobs[t.Job], t)
		}
	})
	if t == nil {
		return nil, refusal(http.StatusNotFound, "", "no task %s is remembered", task.Quote(id))
	}
	return c.taskOf(t, config, framework, len(t.Events)), nil
}

// taskOf converts a task, with this many of its last events. config may be nil if it was
// deleted.
func (c *call) taskOf(t *core.Task, config *core.Config, framework string, events int) v1.Task {
	out := v1.Task{
		ID: t.ID, Job: string(t.Job), Instance: t.Instance, Status: string(t.Status),
		Agent: t.Agent, Host: t.Host, Ports: t.Ports, Ancestor: t.Ancestor, Revision: t.Revision,
	}
	if last := len(t.Events) - 1; last >= 0 {
		out.Since, out.Message = t.Events[last].At, ExplainingStep(t).Message
	}
	for _, e := range t.Events[len(t.Events)-events:] {
		out.Events = append(out.Events, v1.TaskEvent{At: e.At, Status: string(e.Status), Message: e.Message, Reason: e.Reason})
	}
	if config != nil {
		out.User = cmp.Or(config.Job.Task.User, config.Job.Role)
	}
	if c.Directory != nil && t.Agent != "" {
		out.Directory = c.Directory(framework, t)
	}
	return out
}

func cursorText(n uint64) string { return strconv.FormatUint(n, 10) }

func (c *call) openAPI() (any, error) { return json.RawMessage(v1.OpenAPI), nil }
