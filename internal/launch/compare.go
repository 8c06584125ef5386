package launch

import (
	"maps"

	"github.com/dewarhq/dewar/task"
)

// Compare returns the differences between an order and a task that was launched, one line for each
// (see task.Diff). Ports and bindings that the order does not have are taken from the launch. The
// warnings are as Prepare's.
func Compare(o Request, l task.Launch) (diff, warnings []string, err error) {
	given := task.Launch{
		ID: l.ID, Instance: l.Instance, Hostname: l.Hostname,
		Ports: maps.Clone(l.Ports), Bindings: maps.Clone(l.Bindings),
	}
	if given.Ports == nil {
		given.Ports = map[string]int{}
	}
	if given.Bindings == nil {
		given.Bindings = map[string]string{}
	}
	maps.Copy(given.Ports, o.Ports)
	maps.Copy(given.Bindings, o.Bindings)
	t, named, err := o.bind(given.All())
	if err != nil {
		return nil, nil, err
	}
	t.UseImages(l.Images)
	if warnings, err = o.unused(named, nil); err != nil {
		return nil, nil, err
	}
	diff = task.Diff(l.Task, t)
	if o.User != "" {
		user, err := whoRuns(t, o.User)
		if err != nil {
			return nil, nil, err
		}
		if user != l.User {
			diff = append(diff, "user: "+l.User+" → "+user)
		}
	}
	return diff, warnings, nil
}
