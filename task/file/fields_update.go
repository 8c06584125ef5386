package file

import "github.com/dewarhq/dewar/task"

// update is an update config with Aurora's strategy, which replaces some of its fields.
type update struct {
	task.UpdateConfig
	strategy *strategy
}

var updateConfig = converted(updates.kind(), func(u update) task.UpdateConfig {
	if s := u.strategy; s != nil {
		u.BatchSize, u.BatchSizes = s.size, s.sizes
		u.WaitForBatch = len(s.sizes) > 0 || s.pause != nil
		u.PauseAfterBatch = s.pause != nil && *s.pause
	}
	return u.UpdateConfig
})

var updates = structure[update]{
	name:     "an update config",
	label:    "update_config",
	doc:      "How a new version of a service is rolled out.",
	defaults: func() update { return update{UpdateConfig: task.DefaultUpdateConfig()} },
	rows: []row[update]{
		field("batch_size", positive(integer(1)), func(u *update) *int { return &u.BatchSize }, "Number of instances to replace at a time."),
		field("batch_sizes", listOf(positive(integer(1))), func(u *update) *[]int { return &u.BatchSizes }, "Sizes of successive batches, instead of batch_size. The last size repeats."),
		field("wait_for_batch_completion", boolean, func(u *update) *bool { return &u.WaitForBatch }, "Start the next batch only when the whole batch has succeeded. false: start the next instance as soon as one succeeds. Default: false; always true with batch_sizes or autopause_after_batch."),
		field("autopause_after_batch", boolean, func(u *update) *bool { return &u.PauseAfterBatch }, "Pause after each batch until dewar update resume."),
		field("canary", integer(0), func(u *update) *int { return &u.Canary }, "Size of a first batch, after which the update waits for dewar job promote. That requires --force if a canary is not healthy."),
		field("auto_promote", boolean, func(u *update) *bool { return &u.AutoPromote }, "Continue automatically if all canaries are healthy."),
		watch, watch.alias("watch_secs"),
		field("start_timeout", positive(duration), func(u *update) *task.Duration { return &u.StartTimeout }, "An instance fails if it is not ready within this time, also when no host has capacity for it. A crash loop fails it at once."),
		instanceFailures, instanceFailures.alias("max_per_shard_failures"),
		totalFailures, totalFailures.alias("max_total_failures"),
		field("rollback_on_failure", boolean, func(u *update) *bool { return &u.Rollback }, "Roll all instances back if too many fail. false: stop the update."),
		field("overlap", boolean, func(u *update) *bool { return &u.Overlap }, "Stop the old task of an instance only when the new one has passed its watch period, in updates, drains and restarts."),
		pulse, pulse.alias("pulse_interval_secs"),
		alternativeTo("batch_sizes", field("update_strategy", optional(strategies.kind()), func(u *update) **strategy { return &u.strategy }, "Batch sizes in Aurora's syntax.")),
		field("sla_aware", boolean, func(u *update) *bool { return &u.SLAAware }, "Stop no more instances than the job's sla_policy allows. Default: true if the job has an sla_policy with a count or a percentage, except in Aurora's jobs; otherwise false."),
	},
}

var (
	watch            = field("watch", duration, func(u *update) *task.Duration { return &u.Watch }, "How long an updated instance must stay ready. A failure of a non-ephemeral process during this time is a failure of the instance.")
	instanceFailures = field("max_per_instance_failures", integer(0), func(u *update) *int { return &u.MaxPerInstanceFailures }, "Number of failures tolerated for each instance, including exits after its watch period.")
	totalFailures    = field("max_failures", integer(0), func(u *update) *int { return &u.MaxFailures }, "Number of instances that may fail.")
	pulse            = field("pulse_interval", duration, func(u *update) *task.Duration { return &u.Pulse }, "The update proceeds only while dewar update pulse is called at least this often. 0: no pulses are required.")
)

// specifiesWatch reports whether an entry is a job for which the file spells out watch.
func (f *File) specifiesWatch(e locatedEntry) bool {
	if e.Job == nil || e.Job.Update == nil {
		return false
	}
	if f.isAurora { // its defaults have been filled in
		return e.Job.Update.Watch != task.DefaultUpdateConfig().Watch
	}
	config := f.top.follow(e.path).follow(task.Path{"update_config"})
	return config.field("watch") != nil || config.field("watch_secs") != nil
}

// strategy is Aurora's QueueUpdateStrategy, which has no pause; its BatchUpdateStrategy; or
// its VariableBatchUpdateStrategy, which has sizes.
type strategy struct {
	size  int
	sizes []int
	pause *bool
}

var strategies = structure[strategy]{
	name:     "an update strategy",
	label:    "update_strategy",
	doc:      "With only batch_size, the next instance starts as soon as one succeeds. With autopause_after_batch or batch_sizes, each batch must complete first.",
	defaults: func() strategy { return strategy{size: 1} },
	rows: []row[strategy]{
		field("batch_size", positive(integer(1)), func(s *strategy) *int { return &s.size }, "Number of instances to replace at a time."),
		field("batch_sizes", listOf(positive(integer(1))), func(s *strategy) *[]int { return &s.sizes }, "Sizes of successive batches. The last size repeats."),
		field("autopause_after_batch", optional(boolean), func(s *strategy) **bool { return &s.pause }, "Pause after each batch until dewar update resume."),
	},
}
