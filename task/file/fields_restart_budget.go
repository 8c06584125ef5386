package file

import "github.com/dewarhq/dewar/task"

var selfHealingFields = []row[job]{
	field("restart_budget", optional(restartBudgets.kind()), func(j *job) **task.RestartBudget { return &j.RestartBudget },
		"Limits restarts by liveness checks. Adding or removing it replaces the tasks. Default: no limit."),
	field("reschedule_after", positive(duration), func(j *job) *task.Duration { return &j.RescheduleAfter },
		"Move an instance to another host after it has been in a crash loop for this long. Default: never."),
}

var restartBudgets = structure[task.RestartBudget]{
	name:     "a restart budget",
	label:    "restart_budget",
	doc:      "How many instances may restart at a time because a liveness check fails. The others keep running while they wait for permission.",
	defaults: task.DefaultRestartBudget,
	rows: []row[task.RestartBudget]{
		field("max_unavailable", instanceLimit, func(b *task.RestartBudget) *task.InstanceLimit { return &b.MaxUnavailable },
			"Number of instances, or a percentage, which is rounded down to at least 1. An instance counts until it serves again."),
		field("timeout", duration, func(b *task.RestartBudget) *task.Duration { return &b.Timeout },
			"A waiting instance that hears nothing from the scheduler for this long, plus jitter, restarts without permission. Changing it replaces the tasks."),
	},
}

var instanceLimit = scalarKind("an integer or a percentage",
	schema{"anyOf": []any{schema{"type": "integer", "minimum": 1}, patternSchema(`^[+]?[0-9]+%?$`)}},
	task.ParseInstanceLimit)
