package command

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/mask"
)

// prober runs a command as a check.
type prober struct {
	*execSlot
	mu     sync.Mutex
	closed bool

	secretFiles secretFiles
	rejections  int // consecutive probes that failed with both versions of the secrets
}

// Prober returns a Prober that runs a command. The phase of its results is always
// healthcheck.Exec, and the excerpt is the tail of the output. Close kills a running command
// and waits up to 50ms for it to exit.
func (r *Runner) Prober(c Command) healthcheck.Prober { return &prober{execSlot: r.newSlot(&c)} }

func (p *prober) Probe(deadline time.Time) healthcheck.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.cmd.Spec.Secrets)+len(p.cmd.Spec.SecretFiles) > 0 {
		return p.probeWithSecrets(deadline)
	}
	timeout := time.Until(deadline)
	return p.resultOf(p.run(deadline), timeout, nil)
}

// resultOf returns the result of a command that had the given timeout. It masks otherSecrets too. A probe that
// passes masks nothing, so it has no excerpt if there are secrets.
func (p *prober) resultOf(r Result, timeout time.Duration, otherSecrets [][]byte) healthcheck.Result {
	switch {
	case !r.OK():
		r.Output = p.maskSecrets(r.Output, otherSecrets)
	case p.cmd.Secrets != nil || p.cmd.SecretsToMask != nil:
		r.Output = nil
	}
	return r.probeResult(timeout)
}

// maskSecrets returns the output of the command without the values of secrets.
func (p *prober) maskSecrets(output []byte, otherSecrets [][]byte) []byte {
	if len(output) < mask.MinLength {
		return output
	}
	values := slices.Concat(p.cmd.Secrets, otherSecrets)
	if p.cmd.SecretsToMask != nil {
		kept, complete := p.cmd.SecretsToMask()
		if !complete && p.cmd.Secrets == nil { // otherwise the command has got the values of its only target
			return []byte(mask.Withheld)
		}
		values = slices.Concat(values, kept)
	}
	if len(output) < cmp.Or(p.cmd.TailSize, defaultTailSize) {
		return []byte(mask.New(values).Mask(string(output)))
	}
	return []byte(mask.New(values).MaskTail(string(output)))
}

func (p *prober) Close() error {
	p.cancel()
	p.mu.Lock() // wait until Probe has returned
	defer p.mu.Unlock()
	if !p.closed {
		p.closed = true
		p.close()
	}
	return nil
}

// probeResult converts r to the result of a probe that had the given timeout.
func (r Result) probeResult(timeout time.Duration) healthcheck.Result {
	result := healthcheck.Result{Outcome: judge.Fail, Phase: healthcheck.Exec, Latency: r.Duration}
	result.Excerpt = healthcheck.Clean(text.Tail(string(r.Output), maxExcerpt))
	switch {
	case r.OK():
		result.Outcome = judge.OK
	case r.Canceled:
		result.Outcome, result.Reason = judge.Inconclusive, "the probe was canceled"
	case r.StartError != "":
		result.Reason = r.StartError
		if r.Transient {
			result.Outcome = judge.Inconclusive
		} else if r.NotExecutable {
			result.Outcome = judge.Misconfigured
		}
	case r.OOMCeiling > 0:
		result.Reason = fmt.Sprintf("out of memory (limit %s, the unused part of the container's %s)", formatMegabytes(r.OOMLimit), formatMegabytes(r.OOMCeiling))
	case r.OOMLimit > 0:
		result.Reason = "out of memory (limit " + formatMegabytes(r.OOMLimit) + ")"
	case r.OOMLimit < 0:
		result.Reason = "out of memory"
	case r.TimedOut && r.Waited > timeout/2:
		result.Outcome = judge.Inconclusive
		result.Reason = fmt.Sprintf("waited %v of the %v timeout for an earlier command to exit", r.Waited.Round(time.Millisecond), timeout.Round(time.Millisecond))
	case r.TimedOut:
		result.Reason = fmt.Sprintf("the command timed out after %v and was killed", timeout.Round(time.Millisecond))
	case r.Signal != 0:
		result.Reason = fmt.Sprintf("the command was killed by %s (%d)", unix.SignalName(r.Signal), int(r.Signal))
	default:
		result.Reason, result.Code = "exit status "+strconv.Itoa(r.Exit), r.Exit
	}
	result.Reason = healthcheck.Clean(result.Reason)
	if result.Outcome == judge.Fail && r.Starved != "" && 2*r.Duration >= timeout {
		return healthcheck.Inconclusive(result, r.Starved) // a command that fails sooner did not fail for lack of time
	}
	return result
}

func formatMegabytes(n int64) string { return strconv.FormatInt(n>>20, 10) + " MB" }

// maxExcerpt is how much of the output's tail is shown, in bytes.
const maxExcerpt = 240
