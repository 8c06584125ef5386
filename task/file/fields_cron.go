package file

import (
	"fmt"

	"github.com/dewarhq/dewar/internal/cron"
	"github.com/dewarhq/dewar/task"
)

// cronFields configure when a cron job runs. applyCronDefaults sets their defaults.
var cronFields = []row[job]{
	field("cron_schedule", scalarKind("a schedule", schema{"type": "string"}, func(text string) (string, error) {
		_, err := cron.Parse(text, "")
		return text, err
	}), func(j *job) *string { return &j.CronSchedule }, "Schedule in crontab(5) syntax, or @hourly, @daily, @weekly, @monthly or @yearly."),
	field("cron_timezone", scalarKind("a time zone", schema{"type": "string"}, func(text string) (string, error) {
		_, err := cron.Zone(text)
		return text, err
	}), func(j *job) *string { return &j.CronTimezone }, "Time zone of cron_schedule. Default: UTC."),
	field("cron_collision_policy", collision, func(j *job) *task.Collision { return &j.CronCollision },
		"Action when the job is due while its previous run is active. kill: stop that run first. skip: skip the new run. queue: start it afterward; at most one is queued. In a job for Aurora, the default is kill. Default: queue."),
	field("misfire", choice(task.Misfires), func(j *job) *task.Misfire { return &j.Misfire },
		"Action when the job was due while the scheduler had no leader. once: run once, late, however many runs were missed. skip: wait for the next scheduled time. Default: once."),
}

// collision also accepts Aurora's policy names.
var collision = scalarKind("a string",
	schema{"anyOf": []any{schema{"enum": []any{"kill", "skip", "queue", "KILL_EXISTING", "CANCEL_NEW"}}, schema{"type": "string", "pattern": templatePattern}}},
	func(text string) (task.Collision, error) {
		switch text {
		case "KILL_EXISTING":
			return task.CollisionKill, nil
		case "CANCEL_NEW":
			return task.CollisionSkip, nil
		case "RUN_OVERLAP":
			return "", fmt.Errorf("%s is not supported, because runs of an instance never overlap: use kill, skip or queue", text)
		}
		return task.Collision(text), nil
	})

// applyCronDefaults fills in the defaults of a cron job, and rejects cron fields in other jobs.
func (j *job) applyCronDefaults(d *decoder, n *node) {
	if n.field("cron_schedule") == nil {
		for _, r := range cronFields {
			if n.field(r.name) != nil {
				d.failField(n, r.name, "%s: requires cron_schedule", r.name)
			}
		}
		return
	}
	if j.CronCollision == "" {
		j.CronCollision = task.CollisionKill
	}
	if j.Misfire == "" {
		j.Misfire = task.MisfireOnce
	}
}
