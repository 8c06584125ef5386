package fsm

import "slices"

// Change describes the effect of an event on an update, a cron run, a host or a restart. It is for
// consumers of the event stream; no rule depends on it.
type Change struct {
	About   Subject `json:"about"`
	Job     Key     `json:"job,omitempty"`  // set except for hosts
	Host    string  `json:"host,omitempty"` // set for hosts
	Status  string  `json:"status"`         // an UpdateStatus, or one of the Run, Machine and Restart constants
	Message string  `json:"message,omitempty"`
	Result  Status  `json:"result,omitempty"` // of a cron run that has ended
}

// Subject is the kind of object that a Change refers to.
type Subject string

const (
	AboutUpdate  Subject = "update"
	AboutRun     Subject = "run"     // a cron run
	AboutMachine Subject = "machine" // a host that is drained or reactivated
	AboutRestart Subject = "restart" // an instance under restart_budget or reschedule_after
)

// Statuses of cron runs and hosts.
const (
	RunWaits   = "waits" // queued behind the previous run
	RunBegins  = "runs"
	RunEnded   = "ended"
	RunSkipped = "skipped"

	MachineDraining = "draining" // tasks remain on the host
	MachineDrained  = "drained"  // no tasks remain
	MachineActive   = "active"
)

// Status returns the status of a run that is no longer waiting.
func (r *CronRun) Status() string {
	switch {
	case !r.Ended.IsZero():
		return RunEnded
	case !r.Began.IsZero():
		return RunBegins
	}
	return RunSkipped
}

// recordRunChanges records a Change for each cron run that started, finished or was skipped.
func (ap *applier) recordRunChanges(key Key, old, current *Cron) {
	if old == nil {
		old = &Cron{}
	}
	for _, run := range current.RecentRuns {
		if !slices.Contains(old.RecentRuns, run) {
			ap.changes = append(ap.changes, Change{About: AboutRun, Job: key, Status: run.Status(), Message: run.Why, Result: RunResult(run.Tasks)})
		}
	}
	if run := current.Running; run != nil && (old.Running == nil || !old.Running.Began.Equal(run.Began)) {
		ap.changes = append(ap.changes, Change{About: AboutRun, Job: key, Status: RunBegins, Message: run.Why})
	}
}

// recordHostChange records a Change with the drain status of a host.
func (ap *applier) recordHostChange(host string) {
	change := Change{About: AboutMachine, Host: host, Status: MachineActive}
	if d := ap.Drains[host]; d != nil {
		change.Status = MachineDraining
		change.Message = d.Reason
		if ap.drainingCount[host] == 0 {
			change.Status = MachineDrained
		}
	}
	ap.changes = append(ap.changes, change)
}

// recordDrainedHosts records a Change for each draining host whose last task has exited.
func (ap *applier) recordDrainedHosts() {
	done := map[string]bool{}
	for _, id := range ap.changed {
		t := ap.Tasks[id]
		if t == nil || t.Status.Active() || done[t.Host] {
			continue
		}
		if ap.Drains[t.Host] == nil || ap.drainingCount[t.Host] > 0 {
			continue
		}
		done[t.Host] = true
		ap.recordHostChange(t.Host)
	}
}
