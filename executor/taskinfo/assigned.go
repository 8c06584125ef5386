package taskinfo

import (
	"errors"

	"github.com/dewarhq/dewar/task"
)

// assignment reads a launch of a Dewar task, or of one of Aurora's.
func (r *reader) assignment() (err error) {
	if r.info.HealthCheck != nil || r.info.Check != nil {
		return errors.New("it has data and a health_check or check: put those into the task that the data holds")
	}
	data := r.info.Data
	if isThrift(data) {
		if data, err = r.fromAurora(); err != nil {
			return err
		}
	}
	a, err := task.ReadAssignment(data)
	if err != nil {
		return err
	}
	l := &r.o.Launch
	l.Job, l.Instance, l.Bindings, l.Sync = a.Job, a.Instance, a.Bindings, a.Sync
	if l.Ports, err = r.bindPorts(a.Ports, a.Wants()); err != nil {
		return err
	}
	if l.Task, err = r.bind(&a); err != nil {
		return err
	}
	// Ports in a check or an announcement may be missing in the templates.
	more := l.Task.PublishedPorts()
	for _, asked := range l.Task.AskedPorts() {
		more = append(more, string(asked.Port))
	}
	if l.Ports, err = r.bindPorts(l.Ports, more); err != nil {
		return err
	}
	l.Ports = l.Task.Announce.Ports(l.Ports)
	r.at.Defaults.log(&l.Task)
	limit(&l.Task, r.resources())
	return nil
}

// bind replaces the templates. The task's id in them is the scheduler's name of the task, which
// users know.
func (r *reader) bind(a *task.Assigned) (task.Task, error) {
	all := r.o.Launch.All()
	all[task.TaskIDVariable] = r.info.TaskID.Value
	return a.Bind(all)
}
