package healthcheck

import (
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
)

// Phase is the last step that an attempt reached.
type Phase string

const (
	Resolve Phase = "resolve"
	Connect Phase = "connect"
	TLS     Phase = "tls"
	Headers Phase = "headers"
	Body    Phase = "body"
	Exec    Phase = "exec" // a command, a file, or a notification from the process
)

// Result is the result of one probe.
type Result struct {
	Outcome judge.Outcome
	Phase   Phase         // the last phase that was reached
	Reason  string        // at most 256 bytes; empty for OK
	Excerpt string        // the start of the response: at most 256 bytes, printable
	Code    int           // HTTP status or command exit status; 0 if there was none
	Latency time.Duration // from the start of the attempt to the verdict

	RetryAfter time.Duration // delay requested by an HTTP response with an unexpected status, or 0
}

// Inconclusive converts a failure that cannot be attributed to the target to an inconclusive
// result. The reason follows the failure because it need not be the cause: a process that spins
// also waits for a CPU.
func Inconclusive(failure Result, reason string) Result {
	failure.Outcome = judge.Inconclusive
	failure.Reason = Clean(text.TruncateMiddle(failure.Reason, maxTextSize/2) + "; meanwhile, " + reason)
	return failure
}

// Prober probes one target. Probe returns within 50ms of the deadline, whatever the target
// does, and must not be called concurrently. The caller is responsible for detecting that its
// own process was suspended or scheduled late. Close interrupts a running Probe.
type Prober interface {
	Probe(deadline time.Time) Result
	Close() error
}
