package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// lifecycleHooks tracks the lifecycle calls and pre_stop hooks in progress. Each runs in a
// goroutine that sends its result record to results.
type lifecycleHooks struct {
	taskContext
	probers    *proberFactory
	active     map[any]healthcheck.Prober // keyed by machine.LifecycleStep for a call, task.RunID for a pre_stop
	results    chan machine.Record        // a Called or a PreStopped
	wg         sync.WaitGroup
	lastReason string // stop reason last written to the sandbox
}

// call starts a lifecycle call, unless it is already in progress, has expired, or became
// obsolete while deferred. If the call cannot be made, failed holds its record.
func (h *lifecycleHooks) call(a machine.Call) (failed []machine.Record) {
	if h.active[a.Step] != nil || a.Deadline <= now().Boot || !h.machine.StillOutstanding(a) {
		return nil
	}
	h.writeStopReason(task.RunID{})
	newProber := h.probers.forCall
	if a.Step == machine.WithdrawAnnouncement {
		newProber = h.newWithdrawProber
	}
	prober, err := newProber(a)
	if err != nil {
		return []machine.Record{machine.Called{Step: a.Step, Result: "could not be sent: " + err.Error()}}
	}
	h.start("calling", a.Step, prober, a.Deadline, func(result healthcheck.Result) machine.Record { return callRecord(a.Step, result) })
	return nil
}

// preStop starts a run's pre_stop hook under the same conditions as call. If the hook cannot
// run or has no time left, failed holds its record.
func (h *lifecycleHooks) preStop(a machine.PreStop) (failed []machine.Record) {
	if h.active[a.RunID] != nil || !h.machine.StillOutstanding(a) {
		return nil
	}
	if a.Deadline <= now().Boot {
		return []machine.Record{machine.PreStopped{RunID: a.RunID, Failure: "skipped because the stop deadline had passed"}}
	}
	h.writeStopReason(a.RunID)
	prober, err := h.probers.forPreStop(a.RunID)
	if err != nil {
		return []machine.Record{machine.PreStopped{RunID: a.RunID, Failure: truncateMessage(err.Error())}}
	}
	h.start("a pre_stop", a.RunID, prober, a.Deadline, func(result healthcheck.Result) machine.Record {
		r := machine.PreStopped{RunID: a.RunID}
		if result.Outcome != judge.OK {
			r.Failure = result.Reason
		}
		return r
	})
	return nil
}

// start runs a prober in a goroutine, with a deadline in boot time, and sends its result record
// to results.
func (h *lifecycleHooks) start(name string, key any, prober healthcheck.Prober, deadlineBoot int64, record func(healthcheck.Result) machine.Record) {
	h.config.crashPoint("before " + name)
	defer h.config.crashPoint("after " + name)
	h.active[key] = prober
	deadline := time.Now().Add(time.Duration(deadlineBoot - now().Boot))
	h.wg.Go(func() {
		r := record(prober.Probe(deadline))
		select {
		case h.results <- r:
		case <-h.lifetime.Done():
		}
	})
}

// finish closes the prober that produced r and reports whether r should be recorded. A pre_stop
// result is dropped if its run has exited.
func (h *lifecycleHooks) finish(r machine.Record) bool {
	switch r := r.(type) {
	case machine.Called:
		h.cancel(r.Step)
		delete(h.active, r.Step)
	case machine.PreStopped:
		h.cancel(r.RunID)
		delete(h.active, r.RunID)
		run, _ := h.machine.Run(r.RunID)
		return run.Live() && !run.PreStop.Completed
	}
	return true
}

// cancel cancels a call, or the pre_stop of a run that has exited or is about to be signaled.
// It does not wait, because killing a command's cgroup can be slow.
func (h *lifecycleHooks) cancel(key any) {
	if prober := h.active[key]; prober != nil {
		h.wg.Go(func() { _ = prober.Close() }) // the probe result reports any failure
	}
}

// cancelAll cancels all calls and pre_stop hooks before everything is killed.
func (h *lifecycleHooks) cancelAll() {
	for key := range h.active {
		h.cancel(key)
	}
}

// writeStopReason writes the reason for stopping a run, or the task if id is zero, to the
// sandbox. It is the first step of a stop. Errors are only logged.
func (h *lifecycleHooks) writeStopReason(id task.RunID) {
	reason := h.machine.StopReason(id)
	written := reason == h.lastReason && h.machine.TaskState != machine.Active // for another run of the same stop
	if reason == "" || written {
		return
	}
	h.lastReason = reason
	u, err := h.launch.user(&task.Process{})
	if err == nil {
		err = sandbox.WriteStopReason(h.launch.dir, u, reason)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // no sandbox: nothing was ever started
		h.config.logf("cannot write the stop reason (%s) to the sandbox: %v", reason, err)
	}
}

// withdrawProber adapts Callbacks.Withdraw to the prober interface.
type withdrawProber struct {
	withdraw func(context.Context) error
	ctx      context.Context
	cancel   context.CancelFunc
}

// newWithdrawProber returns the prober for machine.WithdrawAnnouncement.
func (h *lifecycleHooks) newWithdrawProber(machine.Call) (healthcheck.Prober, error) {
	if h.config.Callbacks.Withdraw == nil {
		return nil, errors.New("this supervisor does not announce tasks")
	}
	w := withdrawProber{withdraw: h.config.Callbacks.Withdraw}
	w.ctx, w.cancel = context.WithCancel(h.lifetime)
	return w, nil
}

func (w withdrawProber) Probe(deadline time.Time) healthcheck.Result {
	ctx, cancel := context.WithDeadline(w.ctx, deadline)
	defer cancel()
	if err := w.withdraw(ctx); err != nil {
		return healthcheck.Result{Outcome: judge.Fail, Reason: healthcheck.Clean(err.Error())}
	}
	return healthcheck.Result{Outcome: judge.OK}
}

func (w withdrawProber) Close() error {
	w.cancel()
	return nil
}

// callRecord converts the result of a call to its record.
func callRecord(step machine.LifecycleStep, result healthcheck.Result) machine.Called {
	switch {
	case step != machine.WithdrawAnnouncement:
		delivered, outcome := classifyCall(result)
		return machine.Called{Step: step, Delivered: delivered, Result: outcome}
	case result.Outcome != judge.OK:
		return machine.Called{Step: step, Result: "may not have been removed: " + result.Reason}
	}
	return machine.Called{Step: step, Result: "was removed"}
}

// unsupportedStatuses are returned by servers that do not know the endpoint or do not accept
// POST.
var unsupportedStatuses = []int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}

// classifyCall reports whether the target may act on a call, and describes the outcome.
// delivered is false only if the target certainly will not act, in which case the stop does not
// wait for it.
func classifyCall(result healthcheck.Result) (delivered bool, outcome string) {
	switch {
	case result.Code != 0:
		return !slices.Contains(unsupportedStatuses, result.Code), fmt.Sprintf("returned %d", result.Code)
	case result.Phase == healthcheck.Headers || result.Phase == healthcheck.Body:
		return true, "was sent but got no response: " + result.Reason
	}
	return false, "could not be sent: " + strings.TrimSpace(result.Reason)
}
