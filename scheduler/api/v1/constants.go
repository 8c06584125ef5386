package v1

// Task statuses, as in Task.Status and TaskEvent.Status.
const (
	TaskThrottled   = "THROTTLED"   // backing off after early failures of its instance
	TaskPending     = "PENDING"     // waiting for an agent with enough capacity
	TaskAssigned    = "ASSIGNED"    // placed on an agent and sent to Mesos
	TaskStarting    = "STARTING"    // launched, but not healthy yet
	TaskRunning     = "RUNNING"     // healthy, or running without health checks
	TaskPartitioned = "PARTITIONED" // on an unreachable agent, and possibly still running
	TaskKilling     = "KILLING"     // being stopped
	TaskFinished    = "FINISHED"    // exited successfully
	TaskFailed      = "FAILED"      // exited with a failure
	TaskKilled      = "KILLED"      // stopped on request
	TaskLost        = "LOST"        // its exit was not reported; it may still be running
)

// TaskFilterActive selects all tasks that are not terminal in the status parameter of /v1/tasks.
const TaskFilterActive = "active"

// IsTerminal reports whether a task status is final.
func IsTerminal(status string) bool {
	return status == TaskFinished || status == TaskFailed || status == TaskKilled || status == TaskLost
}

// Desired states of an instance, as in Instance.Wanted.
const (
	InstanceRunning   = "runs"
	InstanceStopped   = "stopped"   // stopped by a user
	InstanceDone      = "done"      // succeeded, or has no retries left
	InstanceScheduled = "scheduled" // waiting for its first cron run
	InstanceAbsent    = "absent"    // the job has instances: all, and no host is left for this one
)

// Update statuses, as in Update.Status and UpdateStep.Status.
const (
	UpdateRollingForward       = "ROLLING_FORWARD"
	UpdateForwardPaused        = "ROLL_FORWARD_PAUSED"
	UpdateForwardAwaitingPulse = "ROLL_FORWARD_AWAITING_PULSE"
	UpdateRollingBack          = "ROLLING_BACK"
	UpdateBackPaused           = "ROLL_BACK_PAUSED"
	UpdateBackAwaitingPulse    = "ROLL_BACK_AWAITING_PULSE"
	UpdateRolledForward        = "ROLLED_FORWARD" // all instances have the new configuration
	UpdateRolledBack           = "ROLLED_BACK"    // all instances have their previous configuration
	UpdateAborted              = "ABORTED"        // aborted by a user; instances are left as they are
	UpdateFailed               = "FAILED"         // too many instances failed; instances are left as they are
)

// Paused reports whether the update is waiting for a user to resume it.
func (u *Update) Paused() bool {
	return u.Status == UpdateForwardPaused || u.Status == UpdateBackPaused
}

// Actions on updates and cron jobs.
const (
	ActionPause      = "pause"
	ActionResume     = "resume"
	ActionAbort      = "abort"      // updates only
	ActionRollback   = "rollback"   // updates only
	ActionPulse      = "pulse"      // updates only
	ActionStart      = "start"      // cron jobs only
	ActionDeschedule = "deschedule" // only for cron jobs
)

// Reasons why a cron job is not scheduled, as in Cron.Held.
const (
	CronPaused = "paused"
	CronKilled = "killed"
)

// Statuses of a cron run, as in CronRun.Status.
const (
	RunQueued  = "waits" // queued behind the previous run
	RunActive  = "runs"
	RunEnded   = "ended"
	RunSkipped = "skipped"
)

// Subjects of a change, as in Change.About.
const (
	AboutUpdate  = "update"
	AboutRun     = "run"
	AboutHost    = "machine"
	AboutRestart = "restart"
)

// Statuses of a host, as in Change.Status.
const (
	HostDraining = "draining"
	HostDrained  = "drained"
	HostActive   = "active"
)

// Event kinds, as in Event.Kind.
const (
	EventCreated            = "created"
	EventScaled             = "scaled"
	EventRestarted          = "restarted"
	EventRestartCanceled    = "restart_canceled"
	EventKilled             = "killed"
	EventRemoved            = "removed"
	EventUpdated            = "updated"
	EventUpdateControlled   = "update_controlled"
	EventDeploymentFinished = "deployment_finished"
	EventCronControlled     = "cron_controlled"
	EventQuotaSet           = "quota_set"
	EventTriggered          = "triggered"
	EventDrained            = "drained"
	EventActivated          = "activated"
	EventMoved              = "moved"
	EventPermitted          = "permitted"
	EventUpdateAdvanced     = "update_advanced"
	EventRestartAdvanced    = "restart_advanced"
	EventEvicted            = "evicted"
	EventPreempted          = "preempted"
	EventCovered            = "covered"
	EventRestartsReviewed   = "restarts_reviewed"
	EventRescheduled        = "rescheduled"
	EventVolumeRemoved      = "volume_removed"
	EventVolumesConfirmed   = "volumes_confirmed"
	EventVolumeSelected     = "volume_selected"
	EventVolumesPlanned     = "volumes_planned"
	EventVolumeSeen         = "volume_seen"
	EventVolumeDropped      = "volume_dropped"
	EventIncreaseReserved   = "increase_reserved"
	EventAssigned           = "assigned"
	EventReported           = "reported"
	EventWoken              = "woken"
	EventFramework          = "framework"
	EventUpgraded           = "upgraded"
)

// Roles of an API token. Each role includes the permissions of the one before it.
const (
	RoleRead   = "read"
	RoleDeploy = "deploy"
	RoleAdmin  = "admin"
)
