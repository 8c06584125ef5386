package command

import (
	"bytes"
	"slices"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/shim/spawn"
)

// RunWithSecrets is like Run for a target whose secrets may have been replaced. If the command fails
// with the values in c.Secrets, it is repeated with the current ones, and both outputs are returned.
func (r *Runner) RunWithSecrets(c Command, deadline time.Time) Result {
	first := r.Run(c, deadline)
	if first.Exit <= 0 || c.Secrets == nil { // it has succeeded, or did not exit by itself
		return first
	}
	current := spawn.CurrentSecrets(&c.Spec, c.Secrets)
	if slices.EqualFunc(c.Secrets, current, bytes.Equal) {
		return first
	}
	c.Secrets = current
	second := r.Run(c, deadline)
	second.Output = append(first.Output, second.Output...)
	return second
}

// probeWithSecrets probes a target whose secrets may have been replaced. The target may have kept
// the old values or have been given the new ones, so the probe passes if the command succeeds with
// either. p.cmd.Secrets holds the values that were last accepted.
//
// A rejection may use up the timeout. Failing probes therefore alternate which values they try
// first, and a slow failure does not count until both have had their turn.
func (p *prober) probeWithSecrets(deadline time.Time) healthcheck.Result {
	halfway := deadline.Add(-time.Until(deadline) / 2)
	current := spawn.CurrentSecrets(&p.cmd.Spec, p.cmd.Secrets)
	accepted := p.cmd.Secrets
	if accepted == nil || slices.EqualFunc(accepted, current, bytes.Equal) {
		p.cmd.Secrets = current
		p.rejections = 0
		return p.probeOnce(deadline)
	}
	candidates := [][][]byte{accepted, current}
	acceptedIsLast := p.cmd.CurrentSecretsFirst || p.rejections%2 == 1
	if acceptedIsLast {
		slices.Reverse(candidates)
	}
	var failure healthcheck.Result // the result with the accepted values, if they are tried
	for i, values := range candidates {
		p.cmd.Secrets = values
		result := p.probeOnce(deadline)
		if result.Outcome == judge.OK {
			p.rejections = 0
			return result
		}
		if i == 0 || acceptedIsLast {
			failure = result
		}
		if time.Now().After(halfway) {
			break
		}
	}
	p.cmd.Secrets = accepted
	p.rejections++
	if p.rejections == 1 && !acceptedIsLast && failure.Outcome == judge.Fail && time.Now().After(halfway) {
		return healthcheck.Inconclusive(failure, "a secret was replaced, and no time was left to try its new value")
	}
	return failure
}
