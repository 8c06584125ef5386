package fsm

import (
	"fmt"

	"github.com/dewarhq/dewar/internal/since"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// Format is the newest event and state format that this binary supports. A node stops when it reads
// an unknown field. So a field that an older release lacks is tagged since:"N", and the store
// accepts events with such fields only when every node supports format N. From then on the State
// has that Format, and older nodes can no longer join.
//
// The rules of Apply are tied to formats in the same way, so that a stored log always replays to
// the same State. Format 1 has jobs, restarts and kills. Format 2 adds updates, cron jobs, drains,
// quotas and preemption. The table below has the later changes of rules, and the since tags those
// of fields. To understand the current behavior, assume that State.Format is Format.
const Format = 12

// LastReleaseFormat is the newest format of the last release. A leader writes Format, or this one while
// some node is still of that release or has a max-log-format. Its rules may assume this format: it
// upgrades an older log before it decides anything, so earlier formats are only replayed.
const LastReleaseFormat = 12

// The first format in which each rule of Apply applies. Code compares State.Format with one of these
// names, so a search for a name finds both the old and the new rule.
const (
	ResumeFormat      = 2 // Deadlines wait for a Mesos session (timeouts.go).
	AdoptedHostFormat = 2 // A task whose assignment is not in the log gets its Host.

	HealthFormat            = 3 // Health summaries, and the rules that use them (ready.go).
	JobFailuresFormat       = 3 // Failures on an agent count per job (agent_failures.go).
	AbsentFormat            = 3 // Only jobs with instances: all have Absent instances (absent.go).
	RevisionsFormat         = 3 // Unused revisions are retained; an update without changes adds none.
	CoordinatedUpdateFormat = 3 // Updates query the coordinator of an sla_policy.
	VolumeFormat            = 3 // Volumes exist.
	WordingFormat           = 3 // A wording.Text is stored in its current wording.

	PacedFormat        = 4 // The leader alone decides which tasks may stop (leader/stop_rule.go).
	VolumeDetailFormat = 4 // Volumes have an IP and a framework; removed ones are remembered.

	CapacitySkipFormat   = 5 // An update is paced if an instance is down (update_skips.go).
	VolumeIdentityFormat = 5 // Volumes have an identity (volume_vanished.go).

	ResultsFormat   = 6 // The last task of an instance outlasts the history limits (history.go).
	HostFaultFormat = 6 // A host that is lost or cannot start a task does not fail an update.

	FailureExpiryFormat = 7 // JobFailures.Until replaces Instance.FailedOn.
	UnknownFormat       = 7 // An update is paced if an instance may be unknown (leader/unknown.go).
	ExpiredJobFormat    = 7 // A stopped job outlasts its tasks, and a job may have 0 instances.

	DeploymentFormat  = 8 // Atomic deployments record their changes (deployments.go).
	WatchReportFormat = 8 // A watch ends with a report (watch_report.go); see also recordHostLoss.

	LossRewindFormat = 9 // A clock that is set back shifts the times of lost hosts (clock.go).
	CronUndoFormat   = 9 // The record of a cron job's undo outlasts later deployments (deployments.go).
	VerdictFormat    = 9 // An update succeeds only if something serves (update_verdict.go).
	SurplusFormat    = 9 // An update gives up no host until its revision serves (update_surplus.go).
	RemovedFormat    = 9 // A rollback does not wait for the host of an instance that the update has removed.
	MinRunFormat     = 9 // Readiness is not relied on within a task's first second (min_run.go).

	HeldExitFormat = 10 // The old task of a held instance is replaced if it exits (update_held_exit.go).

	FallbackFormat        = 11 // The old task of an update's overlap is replaced if it exits (overlap_fallback.go).
	RenumberedTimerFormat = 11 // A task that is renumbered loses its earlier timer (isTimerOf).

	FloorFormat        = 12 // An update does not end while its instances do not serve (update_floor.go).
	KeepLogsFormat     = 12 // An update that changes only keep_logs replaces tasks (same_tasks.go).
	RestoreFormat      = 12 // A restore repeats no cron run, and marks the volumes (restore.go).
	PacedRestartFormat = 12 // The leader drives every restart (rolling_restart.go).
	StandInFormat      = 12 // A revert keeps the starting task of the overlap that it ends (overlap_fallback_stop.go).
	StopUndoFormat     = 12 // A stop that aborts an update restores the instances' revisions (requests.go).
	CauseFormat        = 12 // Causes are stored as values besides their messages (old_records.go).
)

// Upgraded records that every node supports a format, so later events may require it.
type Upgraded struct {
	Format int `json:"format"`

	// Strict has no effect, except that 0.11 and earlier releases stop at it. They ignore an Upgraded that
	// they can decode, and would replay the rest of the log under their own rules.
	Strict bool `json:"strict,omitempty" since:"10"`
}

// UpgradeTo returns the event that starts a format.
func UpgradeTo(format int) *Upgraded { return &Upgraded{Format: format, Strict: true} }

// upgrade switches to a newer format, and repairs what the rules of older ones left behind.
func (ap *applier) upgrade(u *Upgraded) *RejectedError {
	if u.Format > Format {
		return reject(Invalid, "unsupported log format %d", u.Format)
	}
	if ap.Format < 3 && u.Format >= 3 {
		ap.recordOldResults()
		ap.repairAbsent()
		ap.resetAgentFailures()
	}
	if ap.Format < PacedFormat && u.Format >= PacedFormat {
		ap.clearUpdateWaits()
	}
	if ap.Format < HeldExitFormat && u.Format >= HeldExitFormat {
		ap.touchHolds()
	}
	if ap.Format < FallbackFormat && u.Format >= FallbackFormat {
		ap.addFallbacks()
	}
	ap.Format = max(ap.Format, u.Format)
	return nil
}

// Needs returns the format that a node must support to read the event.
func (e *Event) Needs() int { return since.RequiredFormat(e) }

// message returns the wording of m that the State's format stores.
func (s *State) message(m wording.Text, args ...any) string {
	if s.Format < WordingFormat {
		return fmt.Sprintf(m.Legacy, args...)
	}
	return fmt.Sprintf(m.Current, args...)
}
