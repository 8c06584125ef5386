package service

import (
	"errors"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/joblogs"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// ErrNoObservers is the error of an operation that requires the agents' observers, if the
// scheduler is not configured to reach them.
var ErrNoObservers error = errorf(Conflict, "", "access to the agents' observers is not configured; start the scheduler with --cert, --key and --ca-file, "+
	`and dewar-observer on each agent with --logs-listen, --logs-cert, --logs-key and --logs-ca-file (see "Log access" on the Security page of the manual)`)

// Logs returns the merged logs of a job's tasks. Logs can contain secrets, so this requires the
// deploy role. Any node can serve them.
func (s *Service) Logs(p Principal, key fsm.Key, q v1.LogQuery) (*joblogs.Stream, error) {
	if err := p.Authorize(Deploy, key); err != nil {
		return nil, err
	}
	if err := validateLogQuery(q); err != nil {
		return nil, err
	}
	if len(q.Cursor) == 0 { // a resumed stream outlives instances and processes
		if err := s.checkLogSelection(key, q); err != nil {
			return nil, err
		}
	}
	if s.logRelay == nil {
		return nil, ErrNoObservers
	}
	stream, err := s.logRelay.Open(func(fn func(*fsm.State)) { s.store.View(fn) }, key, q)
	switch {
	case errors.Is(err, joblogs.ErrNoTasks) && q.Task != "":
		return nil, errorf(NotFound, "task", `job %s has no task %s that was started; see "dewar job history %[1]s"`, key, task.Quote(q.Task))
	case errors.Is(err, joblogs.ErrNoTasks) && q.Previous:
		return nil, errorf(NotFound, "previous", "no selected instance of job %s has a previous task", key)
	case errors.Is(err, joblogs.ErrNoTasks):
		return nil, errorf(Conflict, "", `no selected instance of job %s has started yet; "dewar job why %s" explains why`, key, key)
	case errors.Is(err, joblogs.ErrCursorAhead), errors.Is(err, joblogs.ErrBusy):
		return nil, wrapError(Unavailable, err)
	case err != nil:
		return nil, errorf(Invalid, "cursor", "%v", err)
	}
	return stream, nil
}

func validateLogQuery(q v1.LogQuery) error {
	if err := taskdir.CheckSearch(q.Grep); err != nil {
		return errorf(Invalid, "grep", "invalid search: %v", err)
	}
	if s := taskdir.Stream(q.Stream); s != "" && s != taskdir.Stdout && s != taskdir.Stderr {
		return errorf(Invalid, "stream", "invalid stream %s: expected stdout or stderr", task.Quote(q.Stream))
	}
	if q.Task != "" && q.Previous {
		return errorf(Invalid, "previous", "previous cannot be combined with a task ID")
	}
	if q.Follow && !q.Until.IsZero() {
		return errorf(Invalid, "until", "until cannot be combined with follow")
	}
	if q.Lines != nil && (*q.Lines < 0 || *q.Lines > taskdir.MaxLastLines) {
		return errorf(Invalid, "lines", "the number of lines must be between 0 and %d", taskdir.MaxLastLines)
	}
	return nil
}

// checkLogSelection returns an error unless the job, instances and processes of a query exist.
func (s *Service) checkLogSelection(key fsm.Key, q v1.LogQuery) error {
	var j *fsm.Job
	hasTasks := map[int]bool{} // tasks of an instance that was removed by scaling are retained for a while
	s.store.View(func(state *fsm.State) {
		j = state.Jobs[key]
		for _, t := range state.TasksOf(key) {
			hasTasks[t.Instance] = true
		}
	})
	if j == nil {
		return s.jobNotFound(key)
	}
	for _, instance := range q.Instances {
		isKnown := instance < j.Size || hasTasks[instance]
		if instance < 0 || !isKnown {
			return instanceNotFound(j, instance)
		}
	}
	names := ProcessNames(j)
	for _, name := range q.Processes {
		if !slices.Contains(names, name) {
			return errorf(NotFound, "processes", "job %s has no process %s%s", key, task.Quote(name), suggest(name, names))
		}
	}
	return nil
}

// ProcessNames returns the sorted names of the processes in all retained revisions of a job.
func ProcessNames(j *fsm.Job) []string {
	var names []string
	for _, config := range j.Configs {
		for i := range config.Job.Task.Processes {
			names = append(names, config.Job.Task.Processes[i].Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
