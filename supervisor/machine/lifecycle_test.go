package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// This file has the lifecycle calls and pre_stop for transcripts, for the reference and
// for the world.

// announce returns the task's announcement if there is the option announce.
func (c commandLine) announce() *task.Announce {
	if !c.has("announce") {
		return nil
	}
	return &task.Announce{}
}

// lifecycle parses an option such as lifecycle=5s/5s.
func (c commandLine) lifecycle() *task.Lifecycle {
	v, ok := c.options["lifecycle"]
	if !ok {
		return nil
	}
	graceful, shutdown, _ := strings.Cut(v, "/")
	return &task.Lifecycle{HTTP: &task.HTTPLifecycle{
		Port: "health", GracefulEndpoint: "/quitquitquit", GracefulShutdownWait: mustParseDuration(graceful),
		ShutdownEndpoint: "/abortabortabort", ShutdownWait: mustParseDuration(shutdown),
	}}
}

// lifecycleCalls handles "called graceful_shutdown delivered" and "prestopped web".
func (s *simulator) lifecycleCalls(w commandLine) Record {
	switch w.verb {
	case "called":
		r := Called{Step: LifecycleStep(strings.ReplaceAll(w.args[0], "_", " ")), Delivered: w.has("delivered"), Result: "returned 404"}
		if r.Delivered {
			r.Result = "returned 200"
		} else if r.Step == WithdrawAnnouncement {
			r.Result = "was removed"
		}
		return r
	case "prestopped":
		return PreStopped{s.run(w.args[0]), w.options["failure"]}
	}
	return nil
}

func formatHooks(s *simulator, r Record) string {
	switch r := r.(type) {
	case Calling:
		return fmt.Sprintf(" %s, waits until %s, for the response until %s", r.Step, s.formatTime(r.Deadline), s.formatTime(r.ResponseDeadline))
	case Called:
		return fmt.Sprintf(" %s: it %s, delivered: %v", r.Step, r.Result, r.Delivered)
	case PreStopping:
		return fmt.Sprintf(" %s (%s), until %s", r.RunID, r.Cause, s.formatTime(r.Deadline))
	case PreStopped:
		if r.Failure != "" {
			return fmt.Sprintf(" %s: %s", r.RunID, r.Failure)
		}
		return " " + r.RunID.String()
	}
	return ""
}

// refCall is a call that was made.
type refCall struct {
	wait, response       moment
	completed, delivered bool
}

func (r *reference) readHooks(at int64, rec Record) {
	switch rec := rec.(type) {
	case Calling:
		r.calls = append(r.calls, refCall{wait: moment{r.epoch, rec.Deadline}, response: moment{r.epoch, rec.ResponseDeadline}})
	case Called:
		c := &r.calls[slices.Index(r.steps(), rec.Step)]
		c.completed, c.delivered = true, rec.Delivered
	case CallsDone:
		r.hooksDone = true
	case PreStopping:
		run := r.run(rec.RunID)
		run.preStopDeadline, run.cause = &moment{r.epoch, rec.Deadline}, rec.Cause
	case PreStopped:
		if run := r.run(rec.RunID); run.stop == nil {
			run.preStopDeadline = &moment{-1, 0}
		}
	}
}

// steps returns the task's lifecycle calls.
func (r *reference) steps() (all []LifecycleStep) {
	if r.task.Announce != nil {
		all = append(all, WithdrawAnnouncement)
	}
	if r.task.Lifecycle != nil && r.task.Lifecycle.HTTP.GracefulEndpoint != "" {
		all = append(all, GracefulShutdown)
	}
	if r.task.Lifecycle != nil {
		all = append(all, Shutdown)
	}
	return all
}

// waits returns how long to wait after a step was delivered.
func (r *reference) waits(s LifecycleStep) task.Duration {
	switch s {
	case GracefulShutdown:
		return r.task.Lifecycle.HTTP.GracefulShutdownWait
	case Shutdown:
		return r.task.Lifecycle.HTTP.ShutdownWait
	}
	return 0
}

// callsPending reports whether the stop signals wait for calls.
func (r *reference) callsPending() bool {
	return r.phase == StateCleaning && !r.clearing && len(r.steps()) > 0 && !r.hooksDone
}

// stepDeadline returns the deadline of a step of length span, if the later steps need
// rest.
func (r *reference) stepDeadline(now int64, span, rest task.Duration) int64 {
	if r.phase != Active {
		left := task.Duration(0)
		if !r.budget.passed(r.epoch, now) {
			left = task.Duration(r.budget.boot - now)
		}
		span = task.StopShare(left, span, rest)
	}
	return now + int64(max(0, span))
}

// laterStopTime returns the total stop time of the processes that are stopped after p.
func (r *reference) laterStopTime(p *refProcess) task.Duration {
	for _, other := range r.procs {
		behindStep := r.dependsOn(p, other, true) && !r.dependsOn(p, other, false)
		if behindStep && other.alive() && !p.def.Final {
			return max(2e9, r.chainStopTime(p))
		}
	}
	return r.chainStopTime(p)
}

func (r *reference) dependsOn(p, other *refProcess, acrossSteps bool) bool {
	return slices.ContainsFunc(p.edges, func(e task.Edge) bool {
		from := r.procs[e.Process]
		follows := acrossSteps || e.When == task.WhenStarted || e.CanBeLost()
		return follows && (from == other || r.dependsOn(from, other, acrossSteps))
	})
}

// chainStopTime is laterStopTime without the processes behind a step.
func (r *reference) chainStopTime(p *refProcess) (longest task.Duration) {
	for _, e := range p.edges {
		if from := r.procs[e.Process]; (e.When == task.WhenStarted || e.CanBeLost()) && !from.def.Final {
			longest = max(longest, r.stopTime(from))
		}
	}
	return longest
}

func (r *reference) stopTime(p *refProcess) task.Duration {
	elapsed := p.def.StopTimeout + r.chainStopTime(p)
	if p.def.PreStop != nil {
		elapsed += p.def.PreStop.Timeout
	}
	return elapsed
}

// afterCall returns how long the steps after a call take.
func (r *reference) afterCall(n int) (rest task.Duration) {
	for _, p := range r.procs {
		if !p.def.Final {
			rest = max(rest, r.stopTime(p))
		}
	}
	for _, later := range r.steps()[n+1:] {
		rest += max(1e9, r.waits(later))
	}
	return rest
}

// shortenDeadlines shortens the deadlines of what is in progress.
func (r *reference) shortenDeadlines(at int64) {
	if r.phase == Active {
		return
	}
	shorten := func(m *moment, rest task.Duration) {
		if m.epoch == r.epoch {
			m.boot = min(m.boot, r.stepDeadline(at, task.Duration(m.boot-at), rest))
		}
	}
	if n := len(r.calls); n > 0 && r.callsPending() {
		shorten(&r.calls[n-1].wait, r.afterCall(n-1))
		shorten(&r.calls[n-1].response, r.afterCall(n-1))
	}
	for _, p := range r.procs {
		for _, run := range p.runs {
			if run.leftStop != nil {
				shorten(run.leftStop, min(2e9, r.laterStopTime(p)))
			}
		}
		switch run := p.live(); {
		case run == nil || run.killed:
		case run.stop != nil:
			shorten(run.stop, r.laterStopTime(p))
		case run.preStopDeadline != nil:
			shorten(run.preStopDeadline, p.def.StopTimeout+r.laterStopTime(p))
		}
	}
}

// decideCalls returns the decisions about calls.
func (r *reference) decideCalls(now int64) []Record {
	steps := r.steps()
	if !r.callsPending() {
		return nil
	}
	if n := len(r.calls); n > 0 {
		switch c := r.calls[n-1]; {
		case !c.completed && !c.response.passed(r.epoch, now), c.completed && c.delivered && !c.wait.passed(r.epoch, now):
			return nil
		}
	}
	if len(r.calls) == len(steps) {
		return []Record{CallsDone{}}
	}
	step, rest := steps[len(r.calls)], r.afterCall(len(r.calls))
	wait := r.waits(step)
	return []Record{Calling{step, r.stepDeadline(now, wait, rest), r.stepDeadline(now, max(wait, 1e9), rest)}}
}

// runInPreStop returns a run whose pre_stop is in progress, nil if there is none.
func (w *world) runInPreStop() *task.RunID {
	for _, id := range w.m.Live() {
		if run, _ := w.m.Run(id); run.PreStop != nil && !run.PreStop.Completed {
			return &id
		}
	}
	return nil
}

// lifecycleCalls completes a call or a pre_stop, possibly too late.
func (w *world) lifecycleCalls() {
	if id := w.runInPreStop(); id != nil {
		w.write(PreStopped{*id, drawOne(w.t, "failure", []string{"", "no"})})
		return
	}
	for _, c := range w.m.State().Calls {
		if !c.Completed {
			delivered := c.Step != WithdrawAnnouncement && draw(w.t, "delivered", 0, 2) > 0
			w.write(Called{c.Step, delivered, "returned"})
			return
		}
	}
}

// An older journal may have a reason of any length with any characters. StopReason makes it
// safe for an environment and for a terminal.
func TestStopReasonIsBounded(t *testing.T) {
	m := New(wideTask(1, 0))
	for _, r := range []Record{
		Created{Format: 1}, Attached{BootID: "a"},
		KillRequested{Grace: 60e9, By: "somebody"}, Cleaning{Result: Killed, Reason: "killed by an unknown user:\n\x1b[2J" + strings.Repeat("ä", 1<<19), Deadline: 70e9},
	} {
		if err := m.Apply(Instant{Boot: 10e9}, r); err != nil {
			t.Fatal(err)
		}
	}
	got := m.StopReason(task.RunID{})
	if len(got) > 1<<10 {
		t.Fatalf("the reason has %d bytes, want at most 1024: %.60q…", len(got), got)
	}
	if !strings.HasPrefix(got, "the task was ") {
		t.Errorf(`reason = %q, want prefix "the task was "`, got)
	}
	if want := "killed by an unknown user: \ufffd[2Jää"; !strings.Contains(got, want) {
		t.Errorf("reason = %q, want it to contain %q", got, want)
	}
	if !strings.HasSuffix(got, "ä…") {
		t.Errorf(`reason = %q, want suffix "ä…"`, got)
	}
}
