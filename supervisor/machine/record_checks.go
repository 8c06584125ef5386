package machine

import (
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
)

// CheckID names a check of a process, or the task-level check if Process is empty.
type CheckID struct {
	Process string `json:"process,omitempty"`
	Check   string `json:"check"`
}

// ProbeResult is the result of one probe.
type ProbeResult struct {
	At      Instant       `json:"at"` // when the result arrived
	Outcome judge.Outcome `json:"outcome"`
	Phase   string        `json:"phase,omitempty"`   // how far a network probe got: "connect", "body"
	Reason  string        `json:"reason,omitempty"`  // a sentence; empty for ok
	Excerpt string        `json:"excerpt,omitempty"` // of the response, or of the command's output
	Code    int           `json:"code,omitempty"`    // the HTTP status, or the exit status of a command; 0: there is none, or it is 0
	Latency int64         `json:"latency"`           // nanoseconds
	Missed  int           `json:"missed,omitempty"`  // probes skipped before this one, because an earlier one took too long or the supervisor was late

	// Extra marks an additional probe that the loop makes between the regular ones, to notice a
	// fast start. Its success does not use up the grace period. Only EvaluateResults reads the
	// field.
	Extra bool `json:"-"`
}

// Describe returns the reason, followed by the output of the target or of the command unless
// the reason quotes it: "exit status 2 (output: no such table)". Of an HTML page it
// includes only the title.
func (r *ProbeResult) Describe() string {
	if r.Reason == "" || r.Excerpt == "" || r.Phase == "body" {
		return r.Reason
	}
	return r.Reason + " (output: " + text.SummarizeHTML(r.Excerpt) + ")"
}

type (
	// Probed records the results of one or more probes, and the state of the check after the
	// last one. Results that change nothing are written in batches.
	Probed struct {
		CheckID
		Run     int           `json:"run"` // the run of the process; 0 for the task-level check
		State   judge.State   `json:"state"`
		Why     string        `json:"why,omitempty"` // the rule by which it has just become unhealthy
		Results []ProbeResult `json:"answers"`

		// Suspended is true if a snooze keeps an unhealthy verdict from taking effect. The fold does
		// not derive that, because versions up to 0.8 acted on such a verdict.
		Suspended bool `json:"suspended,omitempty"`
	}

	// Snoozed records that a user suspended verdicts for a while: of one check; of all checks
	// of a process if Check is empty; or of all checks of the task if both are empty.
	Snoozed struct {
		Process string  `json:"process,omitempty"`
		Check   string  `json:"check,omitempty"`
		Until   Instant `json:"until"`
		By      string  `json:"by"`
		Reason  string  `json:"reason"`
	}

	// Unsnoozed ends the snooze with the same process and check. If a user requested it and
	// named no check, it ends all snoozes of the named process, or all of the task.
	Unsnoozed struct {
		Process string `json:"process,omitempty"`
		Check   string `json:"check,omitempty"`
		By      string `json:"by,omitempty"` // empty: the snooze has expired
	}
)

func (Probed) record() string    { return "answered" }
func (Snoozed) record() string   { return "snoozed" }
func (Unsnoozed) record() string { return "unsnoozed" }
