package control

import (
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Request paths, each with its method and the types of its bodies.
const (
	PathKill     = "/v1/kill"             // POST Kill
	PathRestart  = "/v1/process/restart"  // POST Process
	PathStop     = "/v1/process/stop"     // POST Process
	PathStart    = "/v1/process/start"    // POST Process
	PathSignal   = "/v1/process/signal"   // POST Signal
	PathEvidence = "/v1/process/evidence" // POST Evidence; returns EvidenceResponse
	PathResize   = "/v1/resize"           // POST Resize
	PathPause    = "/v1/pause"            // POST Pause
	PathUnpause  = "/v1/unpause"          // POST Unpause
	PathSnooze   = "/v1/snooze"           // POST Snooze
	PathUnsnooze = "/v1/unsnooze"         // POST Unsnooze
	PathUpgrade  = "/v1/upgrade"          // POST Upgrade; returns Upgraded
	PathStatus   = "/v1/status"           // GET; returns Status
	PathMetrics  = "/metrics"             // GET; returns the Prometheus text format
)

// DefaultGrace is the time that processes have to exit after a kill request that specifies none,
// unless the task's finalization_wait is longer.
const DefaultGrace = task.Duration(60e9)

// MaxKillDelay limits Kill.Delay, during which the supervisor handles no exit, check or request.
const MaxKillDelay = task.Duration(time.Second)

// Kill is a request to kill the task.
type Kill struct {
	Grace  *task.Duration `json:"grace,omitempty"` // see DefaultGrace if nil; 0 kills immediately
	Reason string         `json:"reason,omitempty"`
	Lose   bool           `json:"lose,omitempty"` // finish as LOST instead of KILLED

	Cause health.KillCause `json:"cause,omitzero"` // supervisors before 0.16 ignore it

	Shutdown bool `json:"shutdown,omitempty"` // the host is shutting down; the task restarts after boot

	// Delay postpones the request. The supervisor does nothing else meanwhile, so the task neither
	// starts a process nor finishes before it is killed. It is limited to MaxKillDelay.
	// Supervisors before 0.14 ignore it.
	Delay task.Duration `json:"delay,omitempty"`
}

// Process is a request for an action on one process. The path selects the action.
type Process struct {
	Process string `json:"process"`
}

// Signal is a request to signal the live run of a process.
type Signal struct {
	Process string      `json:"process"`
	Signal  task.Signal `json:"signal"`
}

// Evidence is a request to collect evidence from the live run of a process. EvidenceResponse is
// sent when the bundle is complete.
type (
	Evidence struct {
		Process string `json:"process"`
	}
	EvidenceResponse struct {
		Directory string `json:"directory"`
	}
)

// Resize is a request to change the limits of the task or of one process. Zero fields in Limits
// are left unchanged. The request fails if the kernel rejects the limits.
type Resize struct {
	Process string         `json:"process,omitempty"` // empty for the whole task
	Limits  task.Resources `json:"limits"`
}

// Pause is a request to freeze all of the task's processes, and Unpause to thaw them.
type (
	Pause   struct{}
	Unpause struct{}
)

// MaxSnooze is the default maximum duration of a snooze.
const MaxSnooze = task.Duration(24 * 3600e9)

// Snooze is a request to suspend check verdicts temporarily, and Unsnooze to resume them. Check
// is "process/check", such as "web/liveness", or just the check's name if that is unique. An
// empty Check selects all of the task's checks.
type (
	Snooze struct {
		Check  string        `json:"check,omitempty"`
		For    task.Duration `json:"for"`
		Reason string        `json:"reason"`
	}
	Unsnooze struct {
		Check string `json:"check,omitempty"`
	}
)

// Upgrade is a request to hand the task over to the installed binary, if that differs from the
// running one and can take over. Upgraded is the response.
type (
	Upgrade  struct{}
	Upgraded struct {
		From string `json:"from"`         // the responding version
		To   string `json:"to,omitempty"` // the version taking over; empty if the installed binary is the same
	}
)

// ErrorResponse is the body of every response with a status other than 200.
type ErrorResponse struct {
	Error string `json:"error"`
}

// Status is a supervisor's report on its task.
type Status struct {
	Pid        int            `json:"pid"` // supervisor PID
	Version    string         `json:"version"`
	Quarantine string         `json:"quarantine,omitempty"` // cause of the quarantine, in which only a kill is possible
	State      *machine.State `json:"state,omitempty"`      // nil in quarantine
}
