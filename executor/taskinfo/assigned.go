package taskinfo

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// readAssignment reads the launch of a Dewar or Aurora task.
func (r *reader) readAssignment() (err error) {
	if r.info.HealthCheck != nil || r.info.Check != nil {
		return errors.New("health_check and check cannot be combined with data; define the checks in the task in data")
	}
	data := r.info.Data
	if isThrift(data) {
		r.req.FixedGrace = true // as in Thermos
		if data, err = r.fromAurora(); err != nil {
			return err
		}
	}
	a, err := task.ReadAssignment(data)
	if err != nil {
		return err
	}
	l := &r.req.Launch
	l.Job = a.Job
	l.Instance = a.Instance
	l.Bindings = a.Bindings
	l.Sync = a.Sync
	l.Service = a.Service
	l.RestartBudgetTimeout = a.RestartBudgetTimeout
	r.req.ShutdownDelay = max(0, a.ShutdownDelay)
	r.req.PromptReadiness = a.PromptReadiness
	r.identities = a.Volumes
	assigned := map[string]int{}
	maps.Copy(assigned, a.Ports)
	maps.Copy(assigned, a.FixedPorts())
	if l.Ports, err = r.bindPorts(a.Announce(), assigned, a.PortNames()); err != nil {
		return err
	}
	if l.Task, err = r.bind(&a); err != nil {
		return err
	}
	// Checks and announcements may use ports that no template mentions.
	extra := l.Task.PublishedPorts()
	for _, checked := range l.Task.TargetPorts() {
		extra = append(extra, string(checked.Port))
	}
	if l.Ports, err = r.bindPorts(l.Task.Announce, l.Ports, extra); err != nil {
		return err
	}
	l.Private = l.Task.Has(task.PrivateData) || len(l.Task.AllowUsers) > 0
	r.host.Defaults.applyLogger(&l.Task)
	applyLimits(&l.Task, r.resources())
	return nil
}

// bind expands the templates. They see the scheduler's task ID, which is the one that users
// know.
func (r *reader) bind(a *task.Assigned) (task.Task, error) {
	vars := r.req.Launch.AllBindings()
	vars[task.TaskIDVariable] = r.info.TaskID.Value
	used := a.HostVariables()
	if slices.Contains(used, task.AddressVariable) || isLoopbackAlias(r.host.IP) {
		r.req.Launch.Address = r.host.IP
	}
	vars.AddHost(r.host.IP, nil)
	vars.AddSandbox(r.host.Dir.Sandbox())
	if slices.ContainsFunc(used, func(v string) bool { return task.StorageOf(v) != "" }) {
		// The paths depend on the task's storage and isolation, so bind it twice.
		draft := maps.Clone(vars)
		for _, variable := range used {
			draft.AddHost("", map[string]string{task.StorageOf(variable): "/"})
		}
		t, err := a.Bind(draft)
		if err != nil {
			return t, err
		}
		vars.AddHost("", r.host.StoragePaths(&t))
	}
	return a.Bind(vars)
}

// isLoopbackAlias reports whether ip is a loopback address other than localhost, such as an agent
// has that shares its host with others.
func isLoopbackAlias(ip string) bool {
	return strings.HasPrefix(ip, "127.") && ip != "127.0.0.1"
}
