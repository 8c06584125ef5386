package thrift

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// detailsArgs holds a query or, from older clients, a key.
type detailsArgs struct {
	Key   updateKey    `thrift:"1"`
	Query *updateQuery `thrift:"2"`
}

type detailsResult struct {
	Details *updateDetails  `thrift:"1"`
	List    []updateDetails `thrift:"2"`
}

type updateDetails struct {
	Update struct {
		Summary      updateSummary `thrift:"1"`
		Instructions instructions  `thrift:"2"`
	} `thrift:"1"`
	Events         []updateEvent   `thrift:"2"`
	InstanceEvents []instanceEvent `thrift:"3"`
}

type instructions struct {
	Initial  []instanceConfig `thrift:"1,set"`
	Desired  instanceConfig   `thrift:"2"`
	Settings updateSettings   `thrift:"3"`
}

type instanceConfig struct {
	Config    wire.TaskConfig `thrift:"1"`
	Instances []instanceRange `thrift:"2,set"`
}

type updateEvent struct {
	Status  int    `thrift:"1"`
	At      int64  `thrift:"2"`
	User    string `thrift:"3,optional"`
	Message string `thrift:"4,optional"`
}

type instanceEvent struct {
	Instance int    `thrift:"1"`
	At       int64  `thrift:"2"`
	Action   int    `thrift:"3"`
	Message  string `thrift:"4,optional"`
}

func (c *call) getJobUpdateDetails(in detailsArgs, out *result) error {
	if in.Query == nil {
		u, err := c.findUpdate(in.Key)
		if err == nil {
			d := c.describeUpdate(u)
			out.UpdateDetails = &detailsResult{&d, []updateDetails{d}}
		}
		return err
	}
	out.UpdateDetails = &detailsResult{}
	for _, u := range c.findUpdates(*in.Query) {
		out.UpdateDetails.List = append(out.UpdateDetails.List, c.describeUpdate(u))
	}
	return nil
}

// describeUpdate returns an update in Aurora's form. Its initialState is stored only if a Thrift client
// has started the update.
func (c *call) describeUpdate(u update) (d updateDetails) {
	instr := instructions{Desired: instanceConfig{c.taskConfig(u.job.Configs[u.Revision]), u.Desired}, Settings: u.Settings}
	for _, g := range u.Initial {
		instr.Initial = append(instr.Initial, instanceConfig{c.taskConfig(u.job.Configs[g.Revision]), g.Instances})
	}
	d.Update.Summary, d.Update.Instructions, d.InstanceEvents = u.summary(), instr, c.instanceEvents(u)
	for _, s := range u.Steps {
		d.Events = append(d.Events, updateEvent{slices.Index(updateStatuses, s.Status), s.At.UnixMilli(), s.By, wording.Reword(s.Message)})
	}
	return d
}

// transition is the move of an instance to the new version, or its rollback.
type transition struct {
	instance int
	rollback bool
}

// instanceActions holds Aurora's JobUpdateAction values, keyed by whether the transition is a
// rollback.
var instanceActions = map[bool]struct{ started, succeeded, failed int }{false: {3, 1, 5}, true: {4, 2, 6}}

// instanceEvents reconstructs an update's instance events from the tasks that it created. The removal
// of an instance creates no task, and so has no event.
func (c *call) instanceEvents(u update) (events []instanceEvent) {
	end := time.Now()
	if u.isFinished() {
		end = u.lastChange()
	}
	newest := map[transition]*fsm.Task{}
	for _, t := range c.findTasks(taskQuery{Jobs: []wire.JobKey{wireKey(u.job.Key)}}) {
		step := transition{t.Instance, t.Revision != u.Revision}
		if t.Events[0].At.After(end) || step.rollback && newest[transition{t.Instance, false}] == nil {
			continue
		}
		if newest[step] == nil {
			events = append(events, instanceEvent{t.Instance, t.Events[0].At.UnixMilli(), instanceActions[step.rollback].started, ""})
		}
		newest[step] = t.Task
	}
	for step, t := range newest {
		succeededAt := t.Ran.Add(time.Duration(u.Settings.WatchMS) * time.Millisecond)
		if !t.Ran.IsZero() && !succeededAt.After(end) && (t.Status == fsm.TaskRunning || t.Since().After(succeededAt)) {
			events = append(events, instanceEvent{t.Instance, succeededAt.UnixMilli(), instanceActions[step.rollback].succeeded, ""})
		}
	}
	for _, f := range u.Failures {
		back := slices.ContainsFunc(u.Steps, func(s fsm.UpdateStep) bool { return s.Status == fsm.RollingBack && s.At.Before(f.At) })
		events = append(events, instanceEvent{f.Instance, f.At.UnixMilli(), instanceActions[back].failed, wording.Reword(f.Message)})
	}
	slices.SortStableFunc(events, func(a, b instanceEvent) int { return cmp.Or(cmp.Compare(a.At, b.At), a.Instance-b.Instance) })
	return events
}
