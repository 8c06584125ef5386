package agent

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// loop passes calls and reports on, and never waits for the network. So the owner's calls, and the
// reports to it, keep their order.
type loop struct {
	*Conn
	reports chan report         // from the goroutines that use the network
	calls   chan *executor.Call // to serve
	working sync.WaitGroup

	current *subscription // only its reports are passed on
	queue   []waiting
	busy    bool    // a call was made whose result has not been reported
	held    *report // to be reported next
}

// report is News that is on its way to the owner.
type report struct {
	News
	of   *subscription // nil: it is about a call
	lost bool          // the call was not made
}

// subscription is a stream of events, or the attempt to open one.
type subscription struct{ cancel context.CancelFunc }

// waiting is a call in the queue.
type waiting struct {
	call *executor.Call
	lost error // why it must not be made any more
}

func (c *Conn) run() {
	defer close(c.left)
	l := &loop{Conn: c, reports: make(chan report), calls: make(chan *executor.Call)}
	defer l.working.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	l.working.Go(func() { c.transport.serve(ctx, l.calls, l.reports) })
	for l.turn(ctx) {
	}
}

// turn handles one event, and returns false when the loop is to end.
func (l *loop) turn(ctx context.Context) bool {
	in, out, calls := l.reports, chan News(nil), chan *executor.Call(nil)
	var say News
	var call *executor.Call
	if l.held == nil && !l.busy && len(l.queue) > 0 {
		if first := l.queue[0]; first.lost == nil {
			calls, call = l.calls, first.call
		} else {
			l.queue, l.busy = l.queue[1:], true
			l.held = &report{News: News{Sent: &Sent{Call: first.call, Err: first.lost}}, lost: true}
		}
	}
	if l.held != nil {
		in, out, say = nil, l.news, l.held.News
	}
	select {
	case s := <-l.subscribe:
		l.renew(ctx, s)
	case c := <-l.send:
		l.queue = append(l.queue, waiting{call: c})
	case calls <- call:
		l.queue, l.busy = l.queue[1:], true
	case r := <-in:
		if r.of == nil || r.of == l.current {
			l.held = &r
		}
	case out <- say:
		if say.Sent != nil {
			l.busy = false
		}
		if say.Sent != nil && !l.held.lost {
			l.abandon(say.Sent)
		}
		l.held = nil
	case <-l.leave:
		return false
	}
	return true
}

// renew starts another subscription.
func (l *loop) renew(ctx context.Context, call *executor.Call) {
	if l.current != nil {
		l.current.cancel()
	}
	if l.held != nil && l.held.of != nil {
		l.held = nil
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &subscription{cancel}
	l.current = s
	l.working.Go(func() {
		defer cancel()
		l.transport.listen(ctx, s, call, l.reports)
	})
}

// abandon marks the queued calls as lost, because one before them has failed.
func (l *loop) abandon(s *Sent) {
	if s.Err == nil || s.Status == http.StatusBadRequest {
		return
	}
	for i := range l.queue {
		if l.queue[i].lost == nil {
			l.queue[i].lost = fmt.Errorf("%s was not sent, because a call before it was not: %w", l.queue[i].call.Type, s.Err)
		}
	}
}
