package master

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/internal/mesosapi"
	"github.com/dewarhq/dewar/scheduler/core"
)

// order is a message for the goroutine that makes the calls. Exactly one field is set.
type order struct {
	call    *scheduler.Call
	launch  *core.Launch
	offered []mesos.Offer // keep them until they are used
	forget  string        // id of an offer to delete
}

// callQueue is an unbounded queue: the loop must never wait for the master. It stays short,
// because without events from the master the loop makes few calls.
type callQueue struct {
	mu        sync.Mutex
	framework string // empty until the session has begun; orders are dropped until then
	queue     []order
	bell      chan struct{}
}

func newOrders() *callQueue { return &callQueue{bell: make(chan struct{}, 1)} }

func (o *callQueue) open(framework string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.framework = framework
}

func (o *callQueue) give(one order) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.framework == "" {
		return
	}
	o.queue = append(o.queue, one)
	select {
	case o.bell <- struct{}{}:
	default:
	}
}

func (o *callQueue) take() (queue []order, framework string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	queue, o.queue = o.queue, nil
	return queue, o.framework
}

// caller makes the calls of a session, one after the other.
type caller struct {
	*session
	mesosapi.Caller
	offers map[string]mesos.Offer
}

// speak carries out orders until ctx ends or a call fails. It returns the error of that
// call.
func (s *session) speak(owner, ctx context.Context, endpoint *mesosapi.Peer) error {
	p := caller{session: s, Caller: mesosapi.Caller{Endpoint: endpoint}, offers: map[string]mesos.Offer{}}
	defer p.Close()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.orders.bell:
		}
		queue, framework := s.orders.take()
		for _, o := range queue {
			if err := p.do(owner, ctx, o, framework); err != nil {
				return err
			}
		}
	}
}

func (p *caller) do(owner, ctx context.Context, o order, framework string) error {
	switch {
	case o.forget != "":
		delete(p.offers, o.forget)
	case o.launch != nil:
		return p.launch(owner, ctx, o.launch, framework)
	case o.call != nil:
		_, err := p.say(ctx, o.call, framework)
		return err
	}
	for _, offer := range o.offered {
		p.offers[offer.ID.Value] = offer
	}
	return nil
}

func (p *caller) say(ctx context.Context, call *scheduler.Call, framework string) (status int, err error) {
	call.FrameworkID = &mesos.FrameworkID{Value: framework}
	kind := call.Type.String()
	p.Crash("before " + kind)
	defer p.Crash("after " + kind)
	return p.Call(ctx, kind, call)
}

// launch accepts offers. Tasks that cannot be built from them are reported as lost. If
// the master rejects the call as invalid, all tasks are.
func (p *caller) launch(owner, ctx context.Context, l *core.Launch, framework string) error {
	call := &scheduler.Call_Accept{Filters: refuse(0)}
	var left resourcePool
	gone := false
	for _, id := range l.Offers {
		offer, has := p.offers[id]
		left, gone = append(left, offer.Resources...), gone || !has
		delete(p.offers, id)
		call.OfferIDs = append(call.OfferIDs, mesos.OfferID{Value: id})
	}
	var infos []mesos.TaskInfo
	for _, t := range l.Tasks {
		info, err := p.taskInfo(t, framework, &left)
		if gone {
			err = errGone
		}
		if err != nil {
			p.lost(owner, t, err, gone)
			continue
		}
		infos = append(infos, info)
	}
	if len(infos) > 0 {
		call.Operations = []mesos.Offer_Operation{{Type: mesos.Offer_Operation_LAUNCH, Launch: &mesos.Offer_Operation_Launch{TaskInfos: infos}}}
	}
	status, err := p.say(ctx, &scheduler.Call{Type: scheduler.Call_ACCEPT, Accept: call}, framework)
	if status == http.StatusBadRequest {
		for _, t := range l.Tasks {
			p.lost(owner, t, err, false)
		}
	}
	return err
}

var errGone = errors.New("the master had taken back what it had offered")

// lost reports a task as lost. If the offer was rescinded, it gives the reason that the
// master would give.
func (p *caller) lost(owner context.Context, t core.Launched, err error, rescinded bool) {
	r := core.Reported{Task: t.Task.ID, Agent: t.Task.Agent, Status: core.TaskLost, Message: fmt.Sprintf("it was not launched: %v", err)}
	if rescinded {
		r.Machine, r.Reason = true, mesos.REASON_INVALID_OFFERS.String()
	}
	p.tell(owner, News{Reported: &Report{Reported: r}})
}
