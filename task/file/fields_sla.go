package file

import "github.com/dewarhq/dewar/task"

var slaPolicies = structure[task.SLAPolicy]{
	name:     "a service level policy",
	label:    "sla_policy",
	doc:      "Limits the instances that drains, restarts and preemption may stop. Set exactly one of count, percentage and coordinator_url.",
	defaults: zero[task.SLAPolicy],
	rows: []row[task.SLAPolicy]{
		field("count", positive(integer(1)), func(p *task.SLAPolicy) *int { return &p.Count }, "Number of instances that must stay ready. If that is all of them, a drain without overlap waits until its deadline."),
		field("percentage", positive(number), func(p *task.SLAPolicy) *float64 { return &p.Percentage }, "Percentage of instances that must stay ready. One may always be down."),
		slaDuration, slaDuration.alias("duration_secs"),
		field("coordinator_url", text, func(p *task.SLAPolicy) *string { return &p.Coordinator }, "URL that receives a POST request before an instance is stopped, and may deny it. The scheduler must allow the URL's host."),
		field("status_key", text, func(p *task.SLAPolicy) *string { return &p.StatusKey }, "Key in the coordinator's response that is true if the instance may be stopped. Default: drain."),
	},
}

var slaDuration = field("duration", duration, func(p *task.SLAPolicy) *task.Duration { return &p.Duration }, "How long an instance must have been ready before it counts. Default: 0s.")
