package health

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Label is the key of the status update label whose value is an encoded Summary.
const Label = "dewar.health"

// NotAppliedLabel is the key of the status update label that describes, in one line, the requested
// settings that do not take effect on the task's host.
const NotAppliedLabel = "dewar.not_applied"

// ReportRequest is the framework message that makes an executor repeat its latest status update.
const ReportRequest = `{"dewar.report":true}`

// MinRun is how long a task must have been RUNNING before its readiness is relied on, because a server
// can pass its readiness check and crash a moment later.
const MinRun = time.Second

const (
	// maxTextBytes bounds each text field of a Summary.
	maxTextBytes = 512
	// maxEncodedBytes bounds the input of Decode. It leaves room for text that grows
	// sixfold when it is escaped, and for fields of later versions.
	maxEncodedBytes = 64 << 10
)

// Summary is the health of one task. Summaries can be compared with ==.
type Summary struct {
	// Ready is true if every check passes, every non-ephemeral process that should be
	// running is running, and the task is not being stopped.
	Ready bool `json:"ready"`

	// Listed is true if the task belongs in service discovery. It is Ready, except that
	// processes with neither a check nor a named port are ignored, and so are the checks
	// for which Restart is waiting, unless it is Unlisted.
	Listed bool `json:"listed"`

	// Stopping is true while the task is being stopped.
	Stopping bool `json:"stopping,omitempty"`

	// HostFault is true if the task ended for a reason that is not its own, such as a lost
	// shim or an image pull that was killed.
	HostFault bool `json:"host_fault,omitempty"`

	// Cause classifies Problem. It is zero for a task that is ready, stopping normally or has
	// ended, and in summaries that were stored before version 0.6.
	Cause Cause `json:"cause,omitempty" since:"6"`

	// Problem is why the task is not Ready. Earlier releases did not set it, so read it with Why.
	Problem Handle[Problem] `json:"problem,omitzero" since:"12"`

	// Reason is the text of Problem, in one line. The executor may add details, such as the output
	// of a check. Only those may change merely because time passes.
	Reason string `json:"reason,omitempty"`

	// FailingCheck names the check that the message of the summary's status update is about, as
	// Problem.CheckName does. Once the supervisor reacts to that check, Problem is only the consequence.
	FailingCheck string `json:"failing_check,omitempty" since:"12"`

	// Restarts counts how often non-ephemeral processes were started again after a failure.
	// It never decreases.
	Restarts int `json:"restarts,omitempty"`

	// Failures counts the failures of non-ephemeral processes for which the task itself is
	// responsible. It excludes runs that were lost with their shim or stopped by an
	// operator, and failures of a one-shot step that has retries left. It never decreases.
	Failures int `json:"failures,omitempty"`

	// CrashLoop names a non-ephemeral process that is in a crash loop. It is empty if there
	// is none.
	CrashLoop string `json:"crash_loop,omitempty"`

	// LastFailure is the most recent failure of a non-ephemeral process, or the zero value.
	LastFailure Handle[Failure] `json:"last_failure,omitzero"`

	// Restart is the task's request under a restart budget, or the zero value.
	Restart Handle[RestartRequest] `json:"restart,omitzero" since:"3"`
}

// SetProblem makes p the reason why the task is not ready. detail may be empty.
func (s *Summary) SetProblem(p Problem, detail string) {
	s.Problem = p.Handle()
	s.Reason = p.Describe(detail)
}

// Why returns the summary's problem, also if an earlier release has written it.
func (s Summary) Why() Problem {
	if s.Problem.Value().Kind == "" {
		return convertReason(s.Reason)
	}
	return s.Problem.Value()
}

// Fails reports whether the problem is an unhealthy check that has an action. process is empty for the
// task-level check.
func (s Summary) Fails(process, check string) bool {
	if s.Problem.Value().Kind == "" {
		return oldReasonFails(s.Reason, process, check)
	}
	return s.Problem.Value() == Problem{Kind: CheckUnhealthy, Process: process, Check: check}
}

// Encode returns s as the value of Label. Long text fields are truncated.
func (s Summary) Encode() string {
	data, err := json.Marshal(s.bounded())
	if err != nil {
		panic(fmt.Sprintf("encode health summary: %v", err)) // strings, numbers and booleans always encode
	}
	return string(data)
}

// Decode parses the value of Label. It ignores unknown fields, which a newer executor may
// send, and truncates long text fields.
func Decode(value string) (Summary, error) {
	if len(value) > maxEncodedBytes {
		return Summary{}, fmt.Errorf("decode health summary: %d bytes exceed the limit of %d", len(value), maxEncodedBytes)
	}
	var s Summary
	if err := json.Unmarshal([]byte(value), &s); err != nil {
		return Summary{}, fmt.Errorf("decode health summary: %w", err)
	}
	if s.Restarts < 0 || s.Failures < 0 {
		return Summary{}, fmt.Errorf("decode health summary: negative count (restarts %d, failures %d)", s.Restarts, s.Failures)
	}
	return s.bounded(), nil
}

// bounded returns s with every text field as valid UTF-8 of at most maxTextBytes.
func (s Summary) bounded() Summary {
	problem := s.Problem.Value()
	failure := s.LastFailure.Value()
	request := s.Restart.Value()
	fields := []*string{
		(*string)(&problem.Kind), &problem.Process, &problem.Check, &problem.Awaited,
		&s.Reason, &s.FailingCheck, &s.CrashLoop,
		&failure.Process, &failure.Exit, &failure.Output, (*string)(&failure.StoppedBy), &failure.StopReason,
		&request.Process, &request.Check,
	}
	for _, field := range fields {
		*field = truncate(*field)
	}
	s.Problem = problem.Handle()
	s.LastFailure = failure.Handle()
	s.Restart = request.Handle()
	return s
}

// truncate returns text as valid UTF-8 of at most maxTextBytes.
func truncate(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], "")
}
