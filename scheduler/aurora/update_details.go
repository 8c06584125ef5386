package aurora

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
)

// detailsArgs has a query, or from older clients a key.
type detailsArgs struct {
	Key   updateKey    `thrift:"1"`
	Query *updateQuery `thrift:"2"`
}

type detailsResult struct {
	One *updateDetails  `thrift:"1"`
	All []updateDetails `thrift:"2"`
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
	Instances []span          `thrift:"2,set"`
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
		u, err := c.update(in.Key)
		if err == nil {
			d := c.details(u)
			out.UpdateDetails = &detailsResult{&d, []updateDetails{d}}
		}
		return err
	}
	out.UpdateDetails = &detailsResult{}
	for _, u := range c.updates(*in.Query) {
		out.UpdateDetails.All = append(out.UpdateDetails.All, c.details(u))
	}
	return nil
}

func (c *call) details(u update) (d updateDetails) {
	is := instructions{Desired: instanceConfig{c.taskConfig(u.job.Configs[u.Revision]), u.Desired}, Settings: u.Settings}
	for _, g := range u.Initial {
		is.Initial = append(is.Initial, instanceConfig{c.taskConfig(u.job.Configs[g.Revision]), g.Instances})
	}
	d.Update.Summary, d.Update.Instructions, d.InstanceEvents = u.summary(), is, c.instanceEvents(u)
	for _, s := range u.Steps {
		d.Events = append(d.Events, updateEvent{slices.Index(updateStatuses, s.Status), s.At.UnixMilli(), s.By, s.Message})
	}
	return d
}

// way is an instance on its way to the new version, or back.
type way struct {
	instance int
	back     bool
}

// actions are Aurora's numbers for what happens on a way, by whether it leads back.
var actions = map[bool]struct{ begun, good, failed int }{false: {3, 1, 5}, true: {4, 2, 6}}

// instanceEvents tells what has happened to instances, from the tasks that the update has made.
func (c *call) instanceEvents(u update) (events []instanceEvent) {
	end := time.Now()
	if u.over() {
		end = u.last()
	}
	newest := map[way]*core.Task{}
	for _, t := range c.find(taskQuery{Jobs: []wire.JobKey{jobKey(u.job.Key)}}) {
		w := way{t.Instance, t.Revision != u.Revision}
		if t.Events[0].At.After(end) || w.back && newest[way{t.Instance, false}] == nil {
			continue
		}
		if newest[w] == nil {
			events = append(events, instanceEvent{t.Instance, t.Events[0].At.UnixMilli(), actions[w.back].begun, ""})
		}
		newest[w] = t.Task
	}
	for w, t := range newest {
		good := t.Ran.Add(time.Duration(u.Settings.WatchMS) * time.Millisecond)
		if !t.Ran.IsZero() && !good.After(end) && (t.Status == core.TaskRunning || t.Since().After(good)) {
			events = append(events, instanceEvent{t.Instance, good.UnixMilli(), actions[w.back].good, ""})
		}
	}
	for _, f := range u.Failures {
		back := slices.ContainsFunc(u.Steps, func(s core.UpdateStep) bool { return s.Status == core.RollingBack && s.At.Before(f.At) })
		events = append(events, instanceEvent{f.Instance, f.At.UnixMilli(), actions[back].failed, f.Message})
	}
	slices.SortStableFunc(events, func(a, b instanceEvent) int { return cmp.Or(cmp.Compare(a.At, b.At), a.Instance-b.Instance) })
	return events
}
