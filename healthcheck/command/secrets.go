package command

import (
	"bytes"
	"slices"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
)

// RunWithSecrets is like Run for a target whose secrets may have been replaced. If the command fails
// with the values in c.Secrets, it is repeated with the current ones, and both outputs are returned.
//
// A capture runs this way. A pre_stop hook instead gets the current values first, and the original
// ones if it fails.
func (r *Runner) RunWithSecrets(c Command, deadline time.Time) Result {
	first := r.Run(c, deadline)
	if first.Exit <= 0 || c.Secrets == nil { // it has succeeded, or did not exit by itself
		return first
	}
	current := new(secretFiles).read(c.Spec, c.Secrets)
	if areSameSecrets(c.Secrets, current) {
		return first
	}
	c.Secrets = current
	second := r.Run(c, deadline)
	second.Output = append(first.Output, second.Output...)
	return second
}

// probeWithSecrets probes a target whose secrets may have been replaced. The target may have kept
// the old values or have been given the new ones, so the probe passes if the command succeeds with
// either. p.cmd.Secrets holds the values that were last accepted. As long as those pass, no file is read.
//
// A rejection may use up the timeout. Failing probes therefore alternate which values they try
// first, and a slow failure does not count until both have had their turn.
//
// The accepted values are not stored. After a secret was replaced twice, a new supervisor
// therefore tries only the original and the current value, although the target may have the one in
// between.
func (p *prober) probeWithSecrets(deadline time.Time) healthcheck.Result {
	halfway := deadline.Add(-time.Until(deadline) / 2)
	if p.cmd.Secrets == nil { // the shim has not kept them
		p.cmd.Secrets = p.secretFiles.read(p.cmd.Spec, nil)
	}
	if p.cmd.Secrets == nil {
		return healthcheck.Result{Outcome: judge.Inconclusive, Phase: healthcheck.Exec, Reason: "timed out reading the secrets"}
	}
	if p.cmd.CurrentSecretsFirst || p.rejections%2 == 1 {
		return p.probeCurrentFirst(deadline, halfway)
	}
	accepted := p.cmd.Secrets
	timeout := time.Until(deadline)
	r := p.run(deadline)
	if r.OK() || r.Canceled {
		p.rejections = 0
		return p.resultOf(r, timeout, nil)
	}
	current := p.secretFiles.read(p.cmd.Spec, accepted)
	failure := p.resultOf(r, timeout, current)
	if areSameSecrets(accepted, current) {
		p.rejections = 0
		return failure
	}
	if time.Now().Before(halfway) {
		if result := p.trySecrets(current, accepted, deadline); result.Outcome == judge.OK {
			return result
		}
	}
	p.rejections++
	if p.rejections == 1 && failure.Outcome == judge.Fail && time.Now().After(halfway) {
		return healthcheck.Inconclusive(failure, "a secret was replaced, and no time was left to try its new value")
	}
	return failure
}

// probeCurrentFirst tries the values in the files and then, until halfway, the accepted ones.
func (p *prober) probeCurrentFirst(deadline, halfway time.Time) healthcheck.Result {
	accepted := p.cmd.Secrets
	current := p.secretFiles.read(p.cmd.Spec, accepted)
	if areSameSecrets(accepted, current) {
		p.rejections = 0
		return p.trySecrets(accepted, nil, deadline)
	}
	result := p.trySecrets(current, accepted, deadline)
	if result.Outcome != judge.OK && time.Now().Before(halfway) {
		result = p.trySecrets(accepted, current, deadline)
	}
	if result.Outcome != judge.OK {
		p.rejections++
	}
	return result
}

// trySecrets runs the command with values, which become the accepted ones if it passes. The result has
// neither those nor otherSecrets.
func (p *prober) trySecrets(values, otherSecrets [][]byte, deadline time.Time) healthcheck.Result {
	accepted := p.cmd.Secrets
	p.cmd.Secrets = values
	timeout := time.Until(deadline)
	result := p.resultOf(p.run(deadline), timeout, otherSecrets)
	if result.Outcome == judge.OK {
		p.rejections = 0
	} else {
		p.cmd.Secrets = accepted
	}
	return result
}

func areSameSecrets(a, b [][]byte) bool { return slices.EqualFunc(a, b, bytes.Equal) }

// secretFiles reads the files of a command's secrets. Those may be on a network file system that hangs, and a
// read cannot be interrupted, so it runs in a goroutine that may be abandoned. There is at most one.
type secretFiles struct {
	overdue chan [][]byte // gets the result of a read that has timed out; nil if there is none
}

// read is like spawn.CurrentSecrets, but returns fallback if the files do not respond. Only the first such
// call waits.
func (f *secretFiles) read(spec protocol.Spec, fallback [][]byte) [][]byte {
	const readTimeout = time.Second
	if f.overdue != nil && len(f.overdue) == 0 {
		return fallback
	}
	f.overdue = nil
	result := make(chan [][]byte, 1)
	go func() { result <- spawn.CurrentSecrets(&spec, fallback) }()
	select {
	case values := <-result:
		return values
	case <-time.After(readTimeout):
		f.overdue = result
		return fallback
	}
}
