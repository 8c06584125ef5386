package v1

import "strings"

// Cause is one line of the explanation of an instance or a job.
type Cause struct {
	Code     string   `json:"code"`               // stable; later versions may add codes
	Message  string   `json:"message"`            // for display; its wording may change
	Commands []string `json:"commands,omitempty"` // command lines that address the cause, to be run in order; words are separated by spaces and never quoted
	Heading  string   `json:"heading,omitempty"`  // the beginning of the message, if that only names the status and host of the instance's task
}

// WithoutHeading returns the message for a view that shows the status and host elsewhere. It may be empty.
func (c Cause) WithoutHeading() string {
	return strings.TrimLeft(strings.TrimPrefix(c.Message, c.Heading), ":; ")
}

// Codes for the status. Each explanation of an instance has one, unless a more specific cause
// takes the place of CausePending.
const (
	CauseReady       = "ready"       // the instance is ready
	CauseNotReady    = "not_ready"   // the task is RUNNING, but degraded or not ready
	CausePending     = "pending"     // the task is waiting for placement; the vetoes have the reasons
	CauseThrottled   = "throttled"   // the task is backing off after early failures
	CauseStarting    = "starting"    // the task is ASSIGNED or STARTING
	CauseStopping    = "stopping"    // the task is being stopped
	CauseUnreachable = "unreachable" // the task is PARTITIONED
	CauseStopped     = "stopped"     // a user has stopped the instance
	CauseComplete    = "complete"    // the instance has succeeded
	CauseNoRetries   = "no_retries"  // the instance has failed max_task_failures times
	CauseNoResult    = "no_result"   // the instance is done, but its result is no longer stored
	CauseNoHost      = "no_host"     // the job has instances: all, and more instances than hosts
	CauseNotStarted  = "not_started" // the instance has no task, and is waiting for an update or a cron run
)

// Codes for failures and history.
const (
	CauseProcessFailed = "process_failed" // a failed process keeps the instance from being ready
	CauseCrashLoop     = "crash_loop"     // a process or the task keeps failing
	CauseLastFailure   = "last_failure"   // an earlier failure, which is not the current problem
	CausePreviousTask  = "previous_task"  // how an earlier task ended
	CauseAvoidingAgent = "avoiding_agent" // the next task avoids the agent of the previous one
	CauseDownloading   = "downloading"    // the executor is fetching images or artifacts
	CauseOldExecutor   = "old_executor"   // the agent's executor is too old for the job
	CauseUnkillable    = "unkillable"     // a process survives SIGKILL
	CauseCronSchedule  = "cron_schedule"  // when the job runs next
	CauseDisconnected  = "disconnected"   // the scheduler has no session with the Mesos master
	CauseUnconfirmed   = "unconfirmed"    // the Mesos master has not confirmed the task in this session, or its executor after a watch
	CauseQuotaHint     = "quota_hint"     // offers are too small, which a Mesos quota can also cause, or the rest of that quota is kept for a replacement
	CauseMemoryHint    = "memory_hint"    // the task or its predecessor exceeded its container's memory limit, which check commands and hooks share
)

// Codes for waiting operations.
const (
	CauseSLAPolicy           = "sla_policy"           // the sla_policy delays a drain, an update or a restart
	CauseCoordinator         = "coordinator"          // the SLA coordinator has not allowed the task to stop
	CauseOverlap             = "overlap"              // a drain or a restart is waiting for the instance's new task to pass its watch, or its old task is being replaced
	CauseUpdateFirst         = "update_first"         // an instance that is being updated or restarted gets a host first
	CauseUnknownInstances    = "unknown_instances"    // an update or a restart is waiting because instances are unreachable or unconfirmed, or have not served since
	CauseHostsLost           = "hosts_lost"           // the task is not placed, because hosts were lost soon after starting its revision
	CauseDropped             = "dropped"              // the agent could not create the sandbox of the previous task, so the job backs off from it
	CauseHeld                = "held"                 // an update keeps the instance's old task, because no host has capacity for the new revision
	CauseUnproven            = "unproven"             // an update neither removes instances nor ends until a task of its revision serves
	CauseUpdatedDown         = "updated_down"         // an update is waiting because instances that have its revision do not serve
	CauseBudgetWaiting       = "budget_waiting"       // a check fails, and the instance is waiting for the restart budget
	CauseBudgetHeld          = "budget_held"          // the instance holds the restart budget
	CauseRescheduling        = "rescheduling"         // the instance will move because of reschedule_after
	CauseNotRescheduled      = "not_rescheduled"      // something prevents that move
	CausePreemptionSuspended = "preemption_suspended" // the resources that preemption freed were not offered
	CauseReserving           = "reserving"            // an update is reserving more resources on the host of the volumes
)

// Codes for volumes.
const (
	CauseVolumeCreating    = "volume_creating"     // Mesos is creating the volume
	CauseVolumeNotOffered  = "volume_not_offered"  // the host has not offered the volume yet
	CauseVolumeHostDrained = "volume_host_drained" // the host is drained, by a user or by the Mesos master
	CauseVolumeHostFull    = "volume_host_full"    // the host lacks resources for the task
	CauseVolumeHostLost    = "volume_host_lost"    // the host is unreachable
	CauseVolumeLost        = "volume_lost"         // the host is there, but the volume is not
	CauseVolumeOwner       = "volume_owner"        // the volume was created with another --role or --framework
	CauseMesosOperation    = "mesos_operation"     // Mesos has not carried out an operation on a volume or reservation
	CauseVolumeUnconfirmed = "volume_unconfirmed"  // after a restore, a new volume requires a confirmation
	CauseVolumeRestored    = "volume_restored"     // after a restore, the scheduler checks that the instance has no newer volume
	CauseVolumeAmbiguous   = "volume_ambiguous"    // a storage entry has several volumes, or the volumes are on different hosts
)

// Codes for the whole job.
const (
	CauseUpdating      = "updating"         // an update or rollback is in progress
	CauseUpdatePaused  = "update_paused"    // the update is waiting for a user or a pulse
	CauseUpdateFailed  = "update_failed"    // the last update was rolled back or failed, less than an hour ago
	CauseRollingBack   = "rolling_back"     // why the update that is being rolled back has failed
	CauseRestarting    = "restarting"       // a rolling restart is in progress
	CauseRestartFailed = "restart_failed"   // the last rolling restart ended early
	CauseCronFailing   = "cron_failing"     // the last cron run did not succeed, or the current one is overdue
	CauseHostsMissing  = "hosts_missing"    // the job has instances: all, and some hosts have no instance
	CauseNotApplied    = "not_applied"      // a setting does not take effect on the host of an instance
	CauseRecentFailure = "recent_failure"   // an instance has failed, and became ready less than an hour ago
	CauseOneHost       = "one_host"         // all instances run on one host, although another has capacity
	CauseLoopOnOneHost = "loop_on_one_host" // instances are in a crash loop on only one host, and the job has no reschedule_after

	CauseOutdatedSecret   = "outdated_secret"   // the file of a secret has changed since instances read it
	CauseSecretsUnchecked = "secrets_unchecked" // the hosts of instances could not report whether their secrets are outdated
)

// Codes of a warning about a scheduler node.
const (
	CauseCertificate = "certificate" // its certificate or CA is invalid, or expires within 30 days
	CauseNoLeader    = "no_leader"   // it has known no leader for longer than an election takes
	CauseNoQuorum    = "no_quorum"   // too few nodes respond to elect one
)

// Codes of a veto.
const (
	VetoResources         = "resources"          // the agent has too little CPU, memory, disk, GPUs or ports free, or they are kept for another task
	VetoFixedPort         = "fixed_port"         // a fixed port is in use or not offered
	VetoConstraint        = "constraint"         // a constraint does not match
	VetoLimit             = "limit"              // a limit constraint is reached
	VetoDedicated         = "dedicated"          // the agent is for other jobs, or for jobs with GPUs
	VetoExcluded          = "excluded"           // the agent is drained, shutting down, lost or being left by the instance, or keeps failing the job's tasks
	VetoMaintenance       = "maintenance"        // the Mesos master has scheduled maintenance
	VetoDefaultRole       = "default_role"       // storage cannot use an offer to the Mesos role *
	VetoReservation       = "reservation"        // what is missing is reserved for an instance with storage
	VetoStaticReservation = "static_reservation" // it is reserved statically, so storage cannot use it
	VetoDiskType          = "disk_type"          // it is on a MOUNT or PATH disk
	VetoNoOffer           = "no_offer"           // the task would fit, but the agent has no current offer
)
