package client

import (
	"bytes"
	"context"
	"net/http"
	"time"
)

const (
	// hedgeDelay is how long a node may take to respond before the next one is tried as well. It
	// is also how long a stale response waits for a current one.
	hedgeDelay = 750 * time.Millisecond
	// maxCurrentAge is the age up to which a node's state counts as current.
	maxCurrentAge = time.Second
	// maxRedirects is the maximum number of redirects that a request follows.
	maxRedirects = 5
)

// attempt is the result of a request to one node.
type attempt struct {
	*http.Response // nil if err is set
	err            error
	base           string
	redirects      int // that have led to base
}

// reflectsState reports whether a response tells what a node's state has, or lacks. A proxy's 404 has no age.
func (a *attempt) reflectsState() bool {
	if a.err != nil {
		return false
	}
	return a.StatusCode == http.StatusOK || (a.StatusCode == http.StatusNotFound && a.hasAge())
}

// hasAge reports whether a response comes from a node that has admitted the request.
func (a *attempt) hasAge() bool { return a.Header.Get("Dewar-Age") != "" }

// readError consumes the response, and returns the error that it describes.
func (a *attempt) readError() error {
	data, _ := readResponse(a.Response) // a truncated error body is acceptable
	return parseErrorResponse(a.StatusCode, data)
}

// exchange is one request, with its attempts on all nodes.
//
// A slow node looks like a silent one, so an attempt is not canceled for the next: they run side
// by side, one per node. A change therefore reaches a slow leader only once, however many nodes
// redirect to it.
type exchange struct {
	client  *Client
	request request
	body    []byte
	retry   *retrier

	nodes   []string
	turns   int             // how often the next of nodes has been chosen
	pending map[string]bool // base URLs with an attempt in progress
	results chan *attempt
	timer   *time.Timer // when to try the next node, or to settle for stale
	stale   *attempt    // the newest response that is not current

	// rejection comes from one address's proxy or authentication. It counts only once the other attempts
	// have failed, because one of them may still apply the change.
	rejection error
}

// send retries a request until a node responds with 200 or rejects it. It prefers the response of
// a current node.
func (c *Client) send(ctx context.Context, r request, body []byte) (*attempt, error) {
	if len(c.URLs) == 0 {
		return nil, errNoAddress
	}
	abort, abortPending := context.WithCancel(context.Background())
	r.abort = abort
	r.timeout = c.responseTimeout()
	preferred := c.preferredNode.Load()
	e := &exchange{
		client: c, request: r, body: body, retry: c.newRetrier(),
		nodes: c.orderNodes(), pending: map[string]bool{}, results: make(chan *attempt), timer: time.NewTimer(hedgeDelay),
	}
	defer e.close(abortPending)
	a, err := e.run(ctx)
	if err != nil {
		return nil, err
	}
	c.recordSuccess(a.Header)
	if r.method == http.MethodGet { // a concurrent change takes precedence
		c.preferredNode.CompareAndSwap(preferred, &a.base)
	} else {
		c.preferredNode.Store(&a.base)
	}
	if a.StatusCode != http.StatusOK {
		return nil, a.readError()
	}
	return a, nil
}

func (e *exchange) run(ctx context.Context) (*attempt, error) {
	e.startNext(ctx)
	if e.request.prefersLeader {
		e.startRemaining(ctx)
	}
	for {
		select {
		case <-e.timer.C:
			if e.stale != nil {
				return e.releaseStale(), nil
			}
			if e.rejection == nil && !e.isExhausted(ctx) {
				e.startNext(ctx)
			}
		case a := <-e.results:
			delete(e.pending, a.base)
			if a.reflectsState() {
				if e.isCurrent(a) {
					return a, nil
				}
				e.keepStale(ctx, a)
			} else if err := e.handleFailure(ctx, a); err != nil {
				return nil, err
			}
			if e.stale != nil && len(e.pending) == 0 {
				return e.releaseStale(), nil
			}
		}
	}
}

// handleFailure follows a redirect or prepares the next attempt. It returns an error if the
// request must not be retried.
func (e *exchange) handleFailure(ctx context.Context, a *attempt) error {
	err := a.err
	if err == nil {
		err = a.readError()
		e.retry.extend(a.Header)
		if next, redirectErr := redirectTarget(a.base, e.request.path, a.Response); redirectErr == nil && a.redirects < maxRedirects {
			e.start(ctx, next, a.redirects+1)
			return nil
		}
		if !e.request.isRetriedAfter(a.StatusCode) && e.stale == nil {
			if a.hasAge() {
				return err
			}
			e.rejection = err
		}
	}
	e.retry.record(err)
	switch {
	case e.stale != nil:
	case e.rejection != nil:
		if len(e.pending) == 0 {
			return e.rejection
		}
	case e.turns < len(e.nodes) && ctx.Err() == nil:
		e.startNext(ctx)
	case len(e.pending) > 0:
		e.timer.Reset(e.retry.delay())
	case e.isExhausted(ctx):
		return e.retry.failure(ctx)
	default:
		if err := e.retry.wait(ctx); err != nil {
			return err
		}
		e.startNext(ctx)
	}
	return nil
}

// isExhausted reports whether no further attempt may start. Each node gets at least one.
func (e *exchange) isExhausted(ctx context.Context) bool {
	return ctx.Err() != nil || (e.retry.expired() && e.turns >= len(e.nodes))
}

func (e *exchange) isCurrent(a *attempt) bool {
	if e.request.prefersLeader {
		return stateAge(a.Header) == 0
	}
	return stateAge(a.Header) <= maxCurrentAge
}

// keepStale keeps the newer of a and the previous stale response, and looks for a current one.
func (e *exchange) keepStale(ctx context.Context, a *attempt) {
	switch {
	case e.stale == nil:
		e.stale = a
		e.startRemaining(ctx)
		e.timer.Reset(hedgeDelay)
	case stateAge(a.Header) < stateAge(e.stale.Header):
		e.stale.Body.Close()
		e.stale = a
	default:
		a.Body.Close()
	}
}

// releaseStale returns the stale response, which the caller must then close.
func (e *exchange) releaseStale() *attempt {
	a := e.stale
	e.stale = nil
	return a
}

// startNext tries the next node that has no attempt in progress, if there is one.
func (e *exchange) startNext(ctx context.Context) {
	for range e.nodes {
		base := e.nodes[e.turns%len(e.nodes)]
		e.turns++
		if !e.pending[base] {
			e.start(ctx, base, 0)
			break
		}
	}
	e.timer.Reset(hedgeDelay)
}

// startRemaining tries all nodes that have not had their turn.
func (e *exchange) startRemaining(ctx context.Context) {
	for ; e.turns < len(e.nodes); e.turns++ {
		e.start(ctx, e.nodes[e.turns], 0)
	}
}

// start sends the request to a node, unless that has an attempt in progress.
func (e *exchange) start(ctx context.Context, base string, redirects int) {
	if e.pending[base] {
		return
	}
	e.pending[base] = true
	r := e.request
	if e.body != nil {
		r.body = bytes.NewReader(e.body)
		r.size = int64(len(e.body))
	}
	go func() {
		resp, err := e.client.roundTrip(ctx, base, r)
		if err == nil {
			e.client.reached.Store(true)
		}
		e.results <- &attempt{Response: resp, err: err, base: base, redirects: redirects}
	}()
}

// close ends the attempts whose response was not returned, and waits for them.
func (e *exchange) close(abortPending context.CancelFunc) {
	abortPending()
	e.timer.Stop()
	if e.stale != nil {
		e.stale.Body.Close()
	}
	for range len(e.pending) {
		if a := <-e.results; a.err == nil {
			a.Body.Close()
		}
	}
}
