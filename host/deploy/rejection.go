package deploy

import "github.com/dewarhq/dewar/internal/text"

// Some healthy releases look like broken ones. Each of these names the one setting that deploys such a release.
const (
	crashAdvice   = "if the task is expected to fail, such as a worker whose broker is down or starts later, deploy it with --watch 0"
	standbyAdvice = "if the task is meant to lose its readiness, such as a leader that becomes a standby, deploy it with --watch 0"
	stepAdvice    = "if the step needs longer, raise --timeout; if it is a worker that keeps running, give it a restart policy"
	portAdvice    = "stop that program, or remove the port from the task's ports if the task only connects to it"
)

// rejectionError is why a trial has rejected a release.
type rejectionError struct {
	finding string // a sentence about the task
	advice  string

	// inWatch is true if the task has failed or lost its readiness, which "dewar why" can explain. Otherwise
	// no watch could begin, and finding is the whole cause.
	inWatch bool
}

func (e *rejectionError) Error() string { return text.Printable(e.finding) + "; " + e.advice }
