package master

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/mesos/mesosapi"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
)

// command is a message for the goroutine that sends calls. Exactly one field is set.
type command struct {
	call        *scheduler.Call
	launch      *leader.Launch
	offered     []mesos.Offer // offers to keep until they are used
	removeOffer string        // ID of an offer to delete
}

// callQueue is an unbounded queue: the loop must never wait for the master. It stays short,
// because without events from the master the loop makes few calls.
type callQueue struct {
	mu        sync.Mutex
	framework string // empty until the session starts; commands are dropped until then
	queue     []command
	wake      chan struct{}
}

func newCallQueue() *callQueue { return &callQueue{wake: make(chan struct{}, 1)} }

func (q *callQueue) open(framework string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.framework = framework
}

func (q *callQueue) push(cmd command) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.framework == "" {
		return
	}
	q.queue = append(q.queue, cmd)
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *callQueue) drain() (queue []command, framework string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue, q.queue = q.queue, nil
	return queue, q.framework
}

// caller sends the calls of a session sequentially.
type caller struct {
	*session
	post   func(ctx context.Context, kind string, call encoding.Marshaler) (status int, err error)
	offers map[string]mesos.Offer
}

// sendLoop executes queued commands until ctx is canceled or a call fails, and returns that
// call's error.
func (s *session) sendLoop(sessionCtx, ctx context.Context, endpoint *mesosapi.Peer) error {
	conn := mesosapi.Caller{Endpoint: endpoint}
	defer conn.Close()
	c := caller{session: s, post: conn.Call, offers: map[string]mesos.Offer{}}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.calls.wake:
		}
		queue, framework := s.calls.drain()
		for _, cmd := range queue {
			if err := c.execute(sessionCtx, ctx, cmd, framework); err != nil {
				return err
			}
		}
	}
}

func (c *caller) execute(sessionCtx, ctx context.Context, cmd command, framework string) error {
	switch {
	case cmd.removeOffer != "":
		delete(c.offers, cmd.removeOffer)
	case cmd.launch != nil:
		return c.launch(sessionCtx, ctx, cmd.launch, framework)
	case cmd.call != nil:
		_, err := c.sendCall(ctx, cmd.call, framework)
		return err
	}
	for _, offer := range cmd.offered {
		c.offers[offer.ID.Value] = offer
	}
	return nil
}

func (c *caller) sendCall(ctx context.Context, call *scheduler.Call, framework string) (status int, err error) {
	call.FrameworkID = &mesos.FrameworkID{Value: framework}
	kind := call.Type.String()
	c.Crash("before " + kind)
	defer c.Crash("after " + kind)
	return c.post(ctx, kind, call)
}

// launch accepts offers. Tasks that cannot be built from them are reported as lost. If
// the master rejects the call as invalid, all tasks are.
func (c *caller) launch(sessionCtx, ctx context.Context, l *leader.Launch, framework string) error {
	call := &scheduler.Call_Accept{Filters: refuseFilter(0)}
	var offered []mesos.Resource
	role := ""
	rescinded := false
	for _, id := range l.Offers {
		offer, ok := c.offers[id]
		offered = append(offered, offer.Resources...)
		role = offer.AllocationInfo.GetRole()
		rescinded = rescinded || !ok
		delete(c.offers, id)
		call.OfferIDs = append(call.OfferIDs, mesos.OfferID{Value: id})
	}
	builder := acceptBuilder{c.session, splitResources(offered, c.Name), role}
	if !rescinded {
		call.Operations = builder.operations(l.Operations)
	}
	var infos []mesos.TaskInfo
	for _, t := range l.Tasks {
		info, err := builder.task(t, framework)
		if rescinded {
			err = errOfferRescinded
		}
		if err != nil {
			c.reportLost(sessionCtx, t, err, rescinded)
			continue
		}
		infos = append(infos, info)
	}
	if len(infos) > 0 {
		call.Operations = append(call.Operations, mesos.Offer_Operation{Type: mesos.Offer_Operation_LAUNCH, Launch: &mesos.Offer_Operation_Launch{TaskInfos: infos}})
	}
	status, err := c.sendCall(ctx, &scheduler.Call{Type: scheduler.Call_ACCEPT, Accept: call}, framework)
	if status == http.StatusBadRequest {
		for _, t := range l.Tasks {
			c.reportLost(sessionCtx, t, err, false)
		}
	}
	return err
}

var errOfferRescinded = errors.New("the master rescinded the offer")

// reportLost reports a task as lost. If the offer was rescinded, it uses the reason that the
// master would.
func (c *caller) reportLost(sessionCtx context.Context, t leader.Launched, err error, rescinded bool) {
	r := fsm.Reported{Task: t.Task.ID, Agent: t.Task.Agent, Status: fsm.TaskLost, Message: fmt.Sprintf("launch failed: %v", err)}
	if rescinded {
		r.HostFault, r.Reason = true, mesos.REASON_INVALID_OFFERS.String()
	}
	c.emit(sessionCtx, Event{Reported: &Report{Reported: r}})
}
