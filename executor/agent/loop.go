package agent

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// loop forwards calls and reports in order, and never blocks on the network.
type loop struct {
	*Conn
	reports chan pendingReport  // from the goroutines that use the network
	calls   chan *executor.Call // to sendCalls
	wg      sync.WaitGroup

	current  *subscription // reports from any other subscription are dropped
	queue    []queuedCall
	inFlight bool           // a call was sent and its result has not been delivered
	pending  *pendingReport // the next report to deliver
}

// pendingReport is a Report that has not yet been delivered to the owner.
type pendingReport struct {
	Report
	subscription *subscription // nil for a call result
	canceled     bool          // the call was not sent
}

// subscription is a stream of events, or the attempt to open one.
type subscription struct{ cancel context.CancelFunc }

// queuedCall is a call that is waiting to be sent.
type queuedCall struct {
	call      *executor.Call
	cancelErr error // if set, why the call must not be sent
}

func (c *Conn) run() {
	defer close(c.done)
	l := &loop{Conn: c, reports: make(chan pendingReport), calls: make(chan *executor.Call)}
	defer l.wg.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	l.wg.Go(func() { c.transport.sendCalls(ctx, l.calls, l.reports) })
	for l.step(ctx) {
	}
}

// step handles one event, and reports whether the loop should continue.
func (l *loop) step(ctx context.Context) bool {
	if l.canStartCall() && l.queue[0].cancelErr != nil {
		canceled := l.startCall()
		result := &CallResult{Call: canceled.call, Err: canceled.cancelErr}
		l.pending = &pendingReport{Report: Report{Sent: result}, canceled: true}
	}

	// A channel that stays nil disables its case of the select.
	var calls chan<- *executor.Call
	var call *executor.Call
	if l.canStartCall() {
		calls = l.calls
		call = l.queue[0].call
	}

	// The loop holds at most one report, so it either receives one or delivers one.
	var in <-chan pendingReport
	var out chan<- Report
	var report Report
	if l.pending == nil {
		in = l.reports
	} else {
		out = l.out
		report = l.pending.Report
	}

	select {
	case s := <-l.subscribe:
		l.resubscribe(ctx, s)
	case c := <-l.send:
		l.queue = append(l.queue, queuedCall{call: c})
	case calls <- call:
		l.startCall()
	case r := <-in:
		if r.subscription == nil || r.subscription == l.current {
			l.pending = &r
		}
	case out <- report:
		if report.Sent != nil {
			l.inFlight = false
		}
		if report.Sent != nil && !l.pending.canceled {
			l.cancelQueued(report.Sent)
		}
		l.pending = nil
	case <-l.stop:
		return false
	}
	return true
}

// canStartCall reports whether a call is queued, and the owner has received all earlier results
// and reports.
func (l *loop) canStartCall() bool {
	return len(l.queue) > 0 && !l.inFlight && l.pending == nil
}

// startCall removes the first call from the queue. It is in flight until its result is delivered.
func (l *loop) startCall() queuedCall {
	first := l.queue[0]
	l.queue = l.queue[1:]
	l.inFlight = true
	return first
}

// resubscribe replaces the current subscription.
func (l *loop) resubscribe(ctx context.Context, call *executor.Call) {
	if l.current != nil {
		l.current.cancel()
	}
	if l.pending != nil && l.pending.subscription != nil {
		l.pending = nil
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &subscription{cancel}
	l.current = s
	l.wg.Go(func() {
		defer cancel()
		l.transport.runSubscription(ctx, s, call, l.reports)
	})
}

// cancelQueued cancels the queued calls if s reports a failure other than status 400.
func (l *loop) cancelQueued(s *CallResult) {
	if s.Err == nil || s.Status == http.StatusBadRequest {
		return
	}
	for i := range l.queue {
		if l.queue[i].cancelErr == nil {
			l.queue[i].cancelErr = fmt.Errorf("%s was not sent because an earlier call failed: %w", l.queue[i].call.Type, s.Err)
		}
	}
}
