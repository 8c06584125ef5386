package master

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

const (
	initialBackoff      = 100 * time.Millisecond
	maxBackoff          = 10 * time.Second
	stableSessionAge    = 30 * time.Second // a session that has lasted this long resets the back-off
	maxMissedHeartbeats = 3                // number of missed heartbeats after which the stream counts as dead
	minIdleTimeout      = time.Second      // lower bound of that timeout, even if heartbeats are frequent
	maxEventSize        = 256 << 20        // in bytes; an event may contain the offers of all agents
)

// session is one subscription, including the attempts to get it.
type session struct {
	Config
	finder
	failures  *atomic.Int32 // Conn.failures
	framework string
	cancel    context.CancelFunc
	events    chan Event
	calls     *callQueue
}

// emit sends an event to the loop, unless the loop has left the session.
func (s *session) emit(ctx context.Context, n Event) {
	select {
	case <-ctx.Done():
	case s.events <- n:
	}
}

func (s *session) run(ctx context.Context) {
	lastErr := ""
	for {
		if !waitBackoff(ctx, s.failures.Load()) {
			return
		}
		s.failures.Add(1)
		endpoint, stream, err := s.subscribe(ctx)
		if err == nil {
			ended := s.serve(ctx, endpoint, stream)
			if ctx.Err() != nil { // we have left the session; the master did not fail
				s.failures.Store(0)
			}
			s.emit(ctx, Event{Ended: ended})
			return
		}
		if text := err.Error(); ctx.Err() == nil && text != lastErr {
			lastErr = text
			s.Log.Warn("not connected to the Mesos master; retrying: " + text)
			s.emit(ctx, Event{Failed: err})
		}
	}
}

// waitBackoff waits before the next attempt, with exponential backoff and up to 50% jitter. It
// returns false if ctx is canceled.
func waitBackoff(ctx context.Context, failures int32) bool {
	if failures == 0 {
		return ctx.Err() == nil
	}
	delay := min(initialBackoff<<min(failures-1, 10), maxBackoff)
	select {
	case <-ctx.Done():
		return false
	case <-time.After(delay/2 + rand.N(delay/2)):
		return true
	}
}

// subscribe subscribes at the leading master.
func (s *session) subscribe(ctx context.Context) (endpoint *mesosapi.Peer, stream *mesosapi.Stream, err error) {
	err = s.tryMasters(ctx, func(master string) error {
		endpoint = s.newPeer(master)
		stream, err = endpoint.Subscribe(ctx, s.subscribeCall())
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	endpoint.Header = endpoint.Header.Clone()
	endpoint.Header["Mesos-Stream-Id"] = stream.Header["Mesos-Stream-Id"]
	return endpoint, stream, nil
}

func (c *Config) newPeer(master string) *mesosapi.Peer {
	peer := &mesosapi.Peer{
		Name: "master", Endpoint: master, URL: url.URL{Scheme: "http", Host: master, Path: "/api/v1/scheduler"},
		Codec: codecs.ByMediaType[codecs.MediaTypeProtobuf], Header: http.Header{}, MaxEventSize: maxEventSize, Dial: c.Dial,
	}
	if c.Secure {
		peer.URL.Scheme, peer.TLS = "https", c.TLS.Config("master", peer.URL.Hostname())
	}
	if c.Secret != "" {
		r := http.Request{Header: peer.Header}
		r.SetBasicAuth(c.Principal, c.Secret)
	}
	return peer
}

func (s *session) subscribeCall() *scheduler.Call {
	timeout, checkpoint := s.FailoverTimeout.Seconds(), true
	info := &mesos.FrameworkInfo{
		User: s.User, Name: s.Name, FailoverTimeout: &timeout, Checkpoint: &checkpoint, Roles: s.Roles,
		Hostname: &s.Hostname, WebUiURL: &s.WebURL, Principal: &s.Principal,
		Capabilities: []mesos.FrameworkInfo_Capability{
			{Type: mesos.FrameworkInfo_Capability_MULTI_ROLE},
			{Type: mesos.FrameworkInfo_Capability_PARTITION_AWARE},
			{Type: mesos.FrameworkInfo_Capability_TASK_KILLING_STATE},
			{Type: mesos.FrameworkInfo_Capability_GPU_RESOURCES}, // required for offers with GPUs; see place.Config.ShareGPUs
		},
	}
	if s.Principal == "" {
		info.Principal = nil
	}
	call := &scheduler.Call{Type: scheduler.Call_SUBSCRIBE, Subscribe: &scheduler.Call_Subscribe{FrameworkInfo: info}}
	if s.framework != "" {
		info.ID = &mesos.FrameworkID{Value: s.framework}
		call.FrameworkID = info.ID
	}
	return call
}

// serve receives events and makes calls until one of the two fails.
func (s *session) serve(sessionCtx context.Context, endpoint *mesosapi.Peer, stream *mesosapi.Stream) *Ended {
	defer stream.Close()
	ctx, fail := context.WithCancelCause(sessionCtx)
	defer context.AfterFunc(ctx, stream.Close)()
	sendDone := make(chan struct{})
	go func() {
		defer close(sendDone)
		fail(s.sendLoop(sessionCtx, ctx, endpoint))
	}()
	ended := s.receiveLoop(sessionCtx, endpoint, stream)
	if cause := context.Cause(ctx); cause != nil && !ended.FailedOver && !ended.Removed {
		ended.Err = cause // the reason why the stream was closed
	}
	fail(ended.Err)
	<-sendDone
	return ended
}

// receiveLoop delivers events until the stream ends.
func (s *session) receiveLoop(ctx context.Context, endpoint *mesosapi.Peer, stream *mesosapi.Stream) *Ended {
	start, idleTimeout := time.Now(), 2*mesosapi.DefaultTimeout
	for {
		if err := stream.SetIdleTimeout(idleTimeout); err != nil {
			return &Ended{Err: err}
		}
		e := new(scheduler.Event)
		if _, err := stream.Next(e); err != nil {
			return &Ended{Err: stream.Explain(err)}
		}
		if time.Since(start) > stableSessionAge {
			s.failures.Store(0)
		}
		if e.Type == scheduler.Event_ERROR {
			return endedByError(e.GetError().GetMessage())
		}
		if e.Type == scheduler.Event_SUBSCRIBED {
			if e.Subscribed == nil || e.Subscribed.FrameworkID == nil {
				return &Ended{Err: errors.New("the master accepted the subscription without a framework ID")}
			}
			s.framework = e.Subscribed.FrameworkID.Value
			if beat := e.Subscribed.GetHeartbeatIntervalSeconds(); beat > 0 {
				idleTimeout = max(minIdleTimeout, time.Duration(maxMissedHeartbeats*beat*float64(time.Second)))
			}
		}
		s.deliver(ctx, endpoint, e)
	}
}

// endedByError converts an ERROR event. The compared strings are defined by Mesos.
func endedByError(message string) *Ended {
	return &Ended{
		Err:        fmt.Errorf("the master closed the subscription: %q", message),
		FailedOver: message == "Framework failed over",
		Removed:    message == "Framework has been removed",
	}
}
