package file

import (
	"cmp"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// A new default is one that stored tasks and jobs may lack, because it was introduced in 0.16 or later. A file
// is read with the old defaults, and a launch or a scheduler then calls Entry.WithNewDefaults. Comparisons
// need both forms: a diff names the new defaults, but they alone never repeat a batch job, or make
// "dewar run --task-id" find a task changed.
//
// A new default is either a behavior (defaultBehaviors), or the value of an omitted field (newValues).
//
// A client sends the old defaults too, with a list of the omitted fields, so the scheduler has both forms.

// omittedField is the field of a request to a scheduler that holds task.Job.Omitted.
const omittedField = "x-dewar-omitted"

// defaultBehaviors returns the behaviors that make a difference for the entry's task. It lists no others,
// because each one is a change for a task that was deployed without it.
func (e *Entry) defaultBehaviors() (behaviors []task.Behavior) {
	for _, check := range e.Task.AllChecks() {
		if check.HTTP != nil && check.HTTP.Code/100 != 3 {
			behaviors = append(behaviors, task.FollowRedirects)
		}
	}
	if e.Job != nil && !hasOnlyRoot(e.Job) { // "dewar run" makes every task private
		behaviors = append(behaviors, task.PrivateData)
	}
	for _, p := range e.Task.Processes {
		if p.Final && !e.Aurora {
			behaviors = append(behaviors, task.RequireFinal)
		}
		if e.Task.RunsImageDirectly(p) && p.StopTo == task.StopMain && p.StopSignal != task.DefaultProcess().StopSignal {
			behaviors = append(behaviors, task.SignalLeftovers)
		}
	}
	if e.Job != nil && e.Job.IsAurora() && e.Job.Service && e.Task.MayHaveTrailingSteps() {
		behaviors = append(behaviors, task.IgnoreTrailingSteps)
	}
	if e.Job != nil && !e.Job.IsAurora() && e.Job.Service && e.Task.HasStepBesideServer() {
		behaviors = append(behaviors, task.AwaitSteps)
	}
	return behaviors
}

// hasOnlyRoot reports whether a job names no user other than root, and has no image that could.
func hasOnlyRoot(j *task.Job) bool {
	t := &j.Task
	users := []string{cmp.Or(t.User, j.Role)}
	for _, p := range t.Processes {
		users = append(users, p.User)
	}
	for _, s := range t.Storage {
		users = append(users, s.User)
	}
	isOther := func(user string) bool { return user != "" && user != "root" }
	return !slices.ContainsFunc(users, isOther) && len(t.AllowUsers) == 0 && len(t.ImageNames()) == 0
}

// newValue is a default that applies if a file omits a field.
type newValue struct {
	field task.Path // from the job or, without one, from the task
	set   func()    // changes e.Task or e.Job; it must replace what their pointers, maps and nested lists refer to

	// internal is true if the value records a rule, as a behavior does. WithNewValues leaves it out.
	internal bool
}

// newValues returns the new values that the entry gets for those fields that its file omits. Each
// requires that the field still has the old default, because a program may have changed it.
func (e *Entry) newValues() (values []newValue) {
	var taskPath task.Path
	if e.Job != nil {
		taskPath = task.Path{"task"}
	}
	for i := range e.Task.Processes {
		p := &e.Task.Processes[i]
		if e.Task.RunsImageDirectly(*p) && p.StopTo == task.StopGroup {
			values = append(values, newValue{field: taskPath.With("processes", i, "stop_to"), set: func() { p.StopTo = task.StopMain }})
		}
		if p.Daemon && !p.Ephemeral && p.MinDuration == restartMinDelay { // only restart: always has that default
			values = append(values, newValue{field: taskPath.With("processes", i, "min_duration"), set: func() { p.StayUp = true }, internal: true})
		}
	}
	if j := e.Job; j != nil && j.CronCollision == task.CollisionKill && !j.IsAurora() {
		values = append(values, newValue{field: task.Path{"cron_collision_policy"}, set: func() { j.CronCollision = task.CollisionQueue }})
	}
	if j := e.Job; j != nil && j.Service && j.SLA != nil && j.SLA.Coordinator == "" && !j.IsAurora() {
		update := task.DefaultUpdateConfig()
		if j.Update != nil {
			update = *j.Update
		}
		if !update.SLAAware {
			update.SLAAware = true
			values = append(values, newValue{field: task.Path{"update_config", "sla_aware"}, set: func() { j.Update = &update }})
		}
	}
	return values
}

// recordOmitted notes which fields of newValues the file omits. A request to a scheduler spells out all
// fields, so there the client's record takes precedence.
func (f *File) recordOmitted(e *locatedEntry) {
	values := e.newValues()
	if len(values) == 0 {
		return
	}
	e.Omitted = make(map[string]bool)
	for _, v := range values {
		name := v.field.String()
		if f.omitted != nil && f.omitted.field(name) != nil {
			e.Omitted[name] = f.omitted.lookup(name).text == "true"
		} else {
			e.Omitted[name] = !f.top.follow(e.path).has(v.field)
		}
	}
	if e.Job != nil {
		e.Job.Omitted = e.Omitted
	}
}

// WithNewDefaults returns a copy of the entry as it is launched, or stored by a scheduler: with all
// newValues, and with the behaviors that are the default for its task.
func (e *Entry) WithNewDefaults() *Entry {
	c := e.withValues(func(newValue) bool { return true })
	behaviors := slices.Concat(c.Task.Behaviors, c.defaultBehaviors())
	slices.Sort(behaviors)
	c.Task.Behaviors = slices.Compact(behaviors)
	if c.Job != nil {
		c.Job.Task = c.Task
	}
	return c
}

// WithNewValues returns a copy of the entry in which the fields that the file omits have their current
// defaults, instead of the old ones. It adds no behaviors, so it suits printing the file.
func (e *Entry) WithNewValues() *Entry {
	return e.withValues(func(v newValue) bool { return !v.internal })
}

// withValues returns a copy of the entry with the selected newValues.
func (e *Entry) withValues(isSelected func(newValue) bool) *Entry {
	c := new(*e)
	if e.Job != nil {
		c.Job = new(*e.Job)
		c.Job.Omitted = nil
		c.Job.EnvFileNames = nil
		c.Task = c.Job.Task
	}
	c.Task.Processes = slices.Clone(c.Task.Processes)
	for _, v := range c.newValues() {
		if e.Omitted[v.field.String()] && isSelected(v) {
			v.set()
		}
	}
	if c.Job != nil {
		c.Job.Task = c.Task
	}
	return c
}
