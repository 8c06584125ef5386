package file

import "github.com/dewarhq/dewar/task"

var constraints = structure[task.Constraint]{
	name:     "a constraint",
	doc:      "An ordering of processes.",
	defaults: zero[task.Constraint],
	rows: []row[task.Constraint]{
		field("order", listOf(text), func(c *task.Constraint) *[]string { return &c.Order }, "Process names. Each process starts after the previous one has succeeded.").require(),
	},
}

var edges = structure[task.Edge]{
	name:     "an edge",
	label:    "a dependency",
	doc:      "A dependency on another process.",
	defaults: func() task.Edge { return task.Edge{When: task.WhenSuccess} },
	rows: []row[task.Edge]{
		field("process", text, func(e *task.Edge) *string { return &e.Process }, "Name of the process to wait for.").require(),
		field("when", choice(task.Whens), func(e *task.Edge) *task.When { return &e.When },
			"Condition to wait for. ready: the process has sent READY=1 to $NOTIFY_SOCKET. healthy: all its checks have passed. exit: it has succeeded or failed permanently."),
		field("on_lost", choice(task.OnLosts), func(e *task.Edge) *task.OnLost { return &e.OnLost },
			"Action when a ready or healthy condition is lost. stop: stop this process until the condition holds again. restart: keep it running, and restart it then. Default: ignore."),
	},
}

var notifications = structure[task.Notify]{
	name:     "a notification",
	label:    "notify",
	doc:      "Where to send notifications when the task fails, is in a crash loop, or recovers: a command, a URL, or both.",
	defaults: zero[task.Notify],
	rows: []row[task.Notify]{
		field("command", text, func(n *task.Notify) *string { return &n.Command }, "Command to run with /bin/bash -c as the task's user, in the sandbox. It receives the event in its environment and as JSON on stdin."),
		field("url", text, func(n *task.Notify) *string { return &n.URL }, "URL that receives the same JSON in a POST request."),
	},
}

var backoffs = structure[task.Backoff]{
	name:     "a backoff",
	label:    "backoff",
	doc:      "Exponential backoff between failed runs.",
	defaults: zero[task.Backoff],
	rows: []row[task.Backoff]{
		field("max", positive(duration), func(b *task.Backoff) *task.Duration { return &b.Max }, "Maximum delay.").require(),
		field("reset", positive(duration), func(b *task.Backoff) *task.Duration { return &b.Reset }, "A run that lasts this long resets the delay to min_duration. Default: max."),
	},
}

var loggers = structure[task.Logger]{
	name:     "a logger",
	doc:      "Where stdout and stderr of a process go.",
	defaults: task.DefaultLogger,
	rows: []row[task.Logger]{
		field("destination", choice(task.Destinations), func(l *task.Logger) *task.Destination { return &l.Destination }, "Where to write logs. The files are in the sandbox."),
		field("mode", choice(task.LogModes), func(l *task.Logger) *task.LogMode { return &l.Mode }, "standard: no size limit, but see keep_logs. rotate: rotate the log files."),
		field("rotate", rotations.kind(), func(l *task.Logger) *task.Rotate { return &l.Rotate }, "Limits for mode: rotate."),
	},
}

var rotations = structure[task.Rotate]{
	name:     "a rotation",
	label:    "rotate",
	doc:      "Limits on the log files of one stream of one run.",
	defaults: func() task.Rotate { return task.DefaultLogger().Rotate },
	rows: []row[task.Rotate]{
		field("log_size", size, func(r *task.Rotate) *task.Size { return &r.LogSize }, "Size at which a file is rotated."),
		field("backups", integer(1), func(r *task.Rotate) *int { return &r.Backups }, "Number of rotated files to keep."),
	},
}
