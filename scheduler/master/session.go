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

	"github.com/dewarhq/dewar/internal/mesosapi"
)

const (
	firstPause   = 100 * time.Millisecond
	longestPause = 10 * time.Second
	lasting      = 30 * time.Second // a session that has lasted this long resets the back-off
	missed       = 3                // number of missed heartbeats after which the stream counts as dead
	leastSilence = time.Second      // minimum of that time, even if heartbeats are frequent
	maxEvent     = 256 << 20        // in bytes; an event may contain the offers of all agents
	maxRedirects = 5
)

// session is one subscription, including the attempts to get it.
type session struct {
	Config
	finder
	rough     *atomic.Int32 // Conn.rough
	framework string
	cancel    context.CancelFunc
	news      chan News
	orders    *callQueue
}

// tell sends News to the loop, unless the loop has left the session.
func (s *session) tell(ctx context.Context, n News) {
	select {
	case <-ctx.Done():
	case s.news <- n:
	}
}

func (s *session) run(ctx context.Context) {
	said := ""
	for {
		if !pause(ctx, s.rough.Load()) {
			return
		}
		s.rough.Add(1)
		endpoint, stream, err := s.subscribe(ctx)
		if err == nil {
			ended := s.serve(ctx, endpoint, stream)
			if ctx.Err() != nil { // we have left the session; the master did not fail
				s.rough.Store(0)
			}
			s.tell(ctx, News{Ended: ended})
			return
		}
		if text := err.Error(); ctx.Err() == nil && text != said {
			said = text
			s.Log("there is no session with the Mesos master, and we go on trying: %s", text)
			s.tell(ctx, News{Failed: err})
		}
	}
}

// pause waits before the next attempt, longer after each failure. At least half of the
// time is fixed, and the rest is random. It returns false if ctx has ended.
func pause(ctx context.Context, failures int32) bool {
	if failures == 0 {
		return ctx.Err() == nil
	}
	most := min(firstPause<<min(failures-1, 10), longestPause)
	select {
	case <-ctx.Done():
		return false
	case <-time.After(most/2 + rand.N(most/2)):
		return true
	}
}

// subscribe tries the masters in turn, and follows their redirects to the leader.
func (s *session) subscribe(ctx context.Context) (*mesosapi.Peer, *mesosapi.Stream, error) {
	masters, err := s.find(ctx)
	if err != nil {
		return nil, nil, err
	}
	var errs []error
	for i := 0; i < len(masters); i++ {
		endpoint := s.endpoint(masters[i])
		stream, err := endpoint.Subscribe(ctx, s.introduction())
		if err == nil {
			endpoint.Header = endpoint.Header.Clone()
			endpoint.Header["Mesos-Stream-Id"] = stream.Header["Mesos-Stream-Id"]
			return endpoint, stream, nil
		}
		errs = append(errs, err)
		var refusal *mesosapi.ResponseError
		if errors.As(err, &refusal) && refusal.Location != "" && len(errs) <= maxRedirects {
			if to, err := url.Parse(refusal.Location); err == nil && to.Host != "" {
				masters = append(masters[:i+1:i+1], append([]string{to.Host}, masters[i+1:]...)...)
			}
		}
	}
	return nil, nil, errors.Join(errs...)
}

func (s *session) endpoint(master string) *mesosapi.Peer {
	d := &mesosapi.Peer{
		Name: "master", Endpoint: master, URL: url.URL{Scheme: "http", Host: master, Path: "/api/v1/scheduler"},
		Codec: codecs.ByMediaType[codecs.MediaTypeProtobuf], Header: http.Header{}, Largest: maxEvent,
	}
	if s.Secure {
		d.URL.Scheme, d.TLS = "https", s.TLS.Config("master", d.URL.Hostname())
	}
	if s.Secret != "" {
		r := http.Request{Header: d.Header}
		r.SetBasicAuth(s.Principal, s.Secret)
	}
	return d
}

func (s *session) introduction() *scheduler.Call {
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
func (s *session) serve(owner context.Context, endpoint *mesosapi.Peer, stream *mesosapi.Stream) *Ended {
	defer stream.Close()
	ctx, fail := context.WithCancelCause(owner)
	defer context.AfterFunc(ctx, stream.Close)()
	spoken := make(chan struct{})
	go func() {
		defer close(spoken)
		fail(s.speak(owner, ctx, endpoint))
	}()
	ended := s.listen(owner, endpoint, stream)
	if cause := context.Cause(ctx); cause != nil && !ended.FailedOver && !ended.Removed {
		ended.Err = cause // the reason why the stream was closed
	}
	fail(ended.Err)
	<-spoken
	return ended
}

// listen delivers events until the stream ends.
func (s *session) listen(ctx context.Context, endpoint *mesosapi.Peer, stream *mesosapi.Stream) *Ended {
	begun, silence := time.Now(), 2*mesosapi.AnswerWithin
	for {
		if err := stream.SetIdleTimeout(silence); err != nil {
			return &Ended{Err: err}
		}
		e := new(scheduler.Event)
		if _, err := stream.Next(e); err != nil {
			return &Ended{Err: stream.Explain(err)}
		}
		if time.Since(begun) > lasting {
			s.rough.Store(0)
		}
		if e.Type == scheduler.Event_ERROR {
			return refused(e.GetError().GetMessage())
		}
		if e.Type == scheduler.Event_SUBSCRIBED {
			if e.Subscribed == nil || e.Subscribed.FrameworkID == nil {
				return &Ended{Err: errors.New("the master has subscribed us without an id")}
			}
			s.framework = e.Subscribed.FrameworkID.Value
			if beat := e.Subscribed.GetHeartbeatIntervalSeconds(); beat > 0 {
				silence = max(leastSilence, time.Duration(missed*beat*float64(time.Second)))
			}
		}
		s.deliver(ctx, endpoint, e)
	}
}

// refused converts an ERROR event. The strings are those of Mesos.
func refused(why string) *Ended {
	return &Ended{
		Err:        fmt.Errorf("the master has ended our subscription: %q", why),
		FailedOver: why == "Framework failed over",
		Removed:    why == "Framework has been removed",
	}
}
