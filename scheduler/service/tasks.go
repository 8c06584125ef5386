package service

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// AllInstances selects every instance of a job.
const AllInstances = -1

// History lists the retained tasks of one instance of a job, or of AllInstances, newest first
// and with all their events.
func (s *Service) History(p Principal, key fsm.Key, instance int) (v1.Tasks, error) {
	if err := p.Authorize(Read, key); err != nil {
		return v1.Tasks{}, err
	}
	var j *fsm.Job
	var found []*fsm.Task
	var framework string
	s.store.View(func(state *fsm.State) {
		j = state.Jobs[key]
		framework = state.Framework
		for _, t := range state.Tasks {
			if t.Job == key && (instance == AllInstances || t.Instance == instance) {
				found = append(found, t)
			}
		}
	})
	if j == nil {
		return v1.Tasks{}, s.jobNotFound(key)
	}
	if instance >= j.Size && len(found) == 0 { // tasks of an instance that was removed by scaling are retained for a while
		return v1.Tasks{}, instanceNotFound(j, instance)
	}
	sortNewestFirst(found)
	out := v1.Tasks{Tasks: []v1.Task{}}
	for _, t := range found {
		out.Tasks = append(out.Tasks, s.convertTask(t, j.Configs[t.Revision], framework, len(t.Events)))
	}
	return redacted(p, key, out), nil
}

func instanceNotFound(j *fsm.Job, instance int) error {
	return errorf(NotFound, "instance", "job %s has no instance %d (valid range: 0 to %d)", j.Key, instance, j.Size-1)
}

func sortNewestFirst(tasks []*fsm.Task) {
	slices.SortFunc(tasks, func(a, b *fsm.Task) int { return cmp.Compare(b.Number, a.Number) })
}

// TaskQuery selects the tasks that match all of its nonempty strings.
type TaskQuery struct {
	Job    string // pattern of job keys
	Status string // a task status or v1.TaskFilterActive, in any case
	Agent  string // agent ID or host name
	Limit  int    // maximum number of results
}

// statusFilter returns a filter for TaskQuery.Status.
func statusFilter(name string) (func(fsm.Status) bool, error) {
	switch want := fsm.Status(strings.ToUpper(name)); {
	case name == "":
		return func(fsm.Status) bool { return true }, nil
	case strings.EqualFold(name, v1.TaskFilterActive):
		return fsm.Status.Active, nil
	case slices.Contains(fsm.Statuses, want):
		return func(status fsm.Status) bool { return status == want }, nil
	}
	return nil, errorf(Invalid, "status", "invalid status %s: expected active or one of %v", task.Quote(name), fsm.Statuses)
}

// Tasks lists the tasks that match q, newest first.
func (s *Service) Tasks(p Principal, q TaskQuery) (v1.Tasks, error) {
	matchJob, err := authorizeList(p, q.Job)
	if err != nil {
		return v1.Tasks{}, err
	}
	matchStatus, err := statusFilter(q.Status)
	if err != nil {
		return v1.Tasks{}, err
	}
	var tasks []*fsm.Task
	var framework string
	jobs := map[fsm.Key]*fsm.Job{}
	s.store.View(func(state *fsm.State) {
		framework = state.Framework
		maps.Copy(jobs, state.Jobs)
		tasks = make([]*fsm.Task, 0, len(state.Tasks))
		for _, t := range state.Tasks {
			tasks = append(tasks, t)
		}
	})
	tasks = slices.DeleteFunc(tasks, func(t *fsm.Task) bool {
		onAgent := q.Agent == "" || q.Agent == t.Agent || q.Agent == t.Host
		return !matchStatus(t.Status) || !onAgent || !matchJob(t.Job)
	})
	sortNewestFirst(tasks)
	out := v1.Tasks{Tasks: []v1.Task{}}
	for _, t := range tasks[:min(len(tasks), q.Limit)] {
		out.Tasks = append(out.Tasks, s.convertTask(t, taskConfig(jobs[t.Job], t), framework, 0))
	}
	return RedactAcrossJobs(p, out, jobOfTask), nil
}

func jobOfTask(t v1.Task) fsm.Key { return fsm.Key(t.Job) }

func taskConfig(j *fsm.Job, t *fsm.Task) *fsm.Config {
	if j == nil {
		return nil
	}
	return j.Configs[t.Revision]
}

// Task returns a task with all its events.
func (s *Service) Task(p Principal, id string) (v1.Task, error) {
	var t *fsm.Task
	var config *fsm.Config
	var framework string
	key := NoJob
	s.store.View(func(state *fsm.State) {
		t = state.Tasks[id]
		framework = state.Framework
		if t != nil {
			key = t.Job
			config = taskConfig(state.Jobs[key], t)
		}
	})
	if err := p.Authorize(Read, key); err != nil {
		return v1.Task{}, err
	}
	if t == nil {
		return v1.Task{}, errorf(NotFound, "", "task %s not found; it may have expired", task.Quote(id))
	}
	return redacted(p, key, s.convertTask(t, config, framework, len(t.Events))), nil
}

// convertTask converts a task to its API type, including its last numEvents events. config may
// be nil if it was deleted.
func (s *Service) convertTask(t *fsm.Task, config *fsm.Config, framework string, numEvents int) v1.Task {
	out := v1.Task{
		ID: t.ID, Job: string(t.Job), Instance: t.Instance, Status: string(t.Status),
		Agent: t.Agent, Host: t.Host, Ports: t.Ports, Ancestor: t.Ancestor, Revision: t.Revision, Ready: new(t.Ready()),
	}
	if last := len(t.Events) - 1; last >= 0 {
		out.Since = t.Events[last].At
		out.Message = ExplainingStep(t).Message
	}
	for i := len(t.Events) - 2; i >= 0 && t.Events[i].Status == t.Status; i-- {
		out.StatusSince = t.Events[i].At
	}
	if delay := time.Until(t.Until).Round(time.Second); t.Status == fsm.TaskThrottled && delay > 0 {
		out.Message += "; retrying in " + delay.String()
	}
	for _, e := range t.Events[len(t.Events)-numEvents:] {
		out.Events = append(out.Events, v1.TaskEvent{At: e.At, Status: string(e.Status), Message: wording.Reword(e.Message), Reason: e.Reason})
	}
	if t.Status == fsm.TaskKilled {
		out.ForcedStops = append([]string{}, t.ListForcedStops()...) // the dewar of 0.16 searches the message if the list is missing
	}
	if config != nil {
		out.User = cmp.Or(config.Job.Task.User, config.Job.Role)
	}
	if s.config.Directory != nil && t.Agent != "" {
		out.Directory = s.config.Directory(framework, t)
	}
	return out
}
