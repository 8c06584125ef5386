package wire

import (
	"fmt"
	"net/http"
	"sync"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/recordio"

	"github.com/dewarhq/dewar/internal/minimesos/faults"
)

// room is how many bytes of events may wait for a client. A slower client is
// disconnected.
const room = 16 << 20

// Stream delivers the events of one subscription to one client. Another goroutine sends,
// and an HTTP handler serves:
//
//	stream, err := wire.NewStream(r)   // in the handler: err is a *Refusal
//	…                                  // another goroutine sends, or refuses
//	stream.Serve(w, r)                 // until it is over
type Stream struct {
	// ID is sent in the header Mesos-Stream-Id, unless it is empty.
	ID string

	media     encoding.MediaType
	container string
	rules     *faults.Rules

	mu     sync.Mutex
	queue  []frame
	bytes  int
	over   bool
	wakeup chan struct{}
}

type frame struct {
	name string // the type of the event
	text []byte
}

// NewStream returns a stream in the format that r asks for. The error is a *Refusal.
func NewStream(r *http.Request) (*Stream, error) {
	media, container, err := accepted(r)
	if err != nil {
		return nil, err
	}
	rules, ok := r.Context().Value(eventRules{}).(*faults.Rules)
	if !ok {
		rules = &faults.Rules{}
	}
	return &Stream{media: media, container: container, rules: rules, wakeup: make(chan struct{}, 1)}, nil
}

// Send queues an event, which may be changed afterwards. It never blocks. The event is
// dropped if the stream has ended. If too much data waits for the client, the stream
// ends. Send panics if the event cannot be encoded, which is a bug in the caller.
func (s *Stream) Send(event encoding.Marshaler) {
	text, err := encode(s.media, event)
	if err != nil {
		panic(fmt.Sprintf("encode %T: %v", event, err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.over {
		return
	}
	s.queue, s.bytes = append(s.queue, frame{typeOf(event), text}), s.bytes+len(text)
	if s.bytes > room {
		s.queue, s.over = nil, true
	}
	s.ring()
}

// Close ends the stream after the events that were sent.
func (s *Stream) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.over = true
	s.ring()
}

func (s *Stream) ring() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}

// Serve answers 200 and sends the events. It returns when the stream is closed or the
// client has disconnected. Later events are dropped.
func (s *Stream) Serve(w http.ResponseWriter, r *http.Request) {
	defer s.Close()
	s.head(w.Header())
	w.WriteHeader(http.StatusOK)
	for http.NewResponseController(w).Flush() == nil {
		select {
		case <-r.Context().Done():
			return
		case <-s.wakeup:
		}
		queue, over := s.take()
		for _, f := range queue {
			if !s.write(w, r, f) {
				return
			}
		}
		if over {
			return
		}
	}
}

// write sends an event, after it has applied the rules for faults. It returns false if
// the stream must end.
func (s *Stream) write(w http.ResponseWriter, r *http.Request, f frame) bool {
	blow := s.rules.Match(f.name)
	times := 1
	switch blow.Do {
	case faults.Cut:
		return false
	case faults.Drop:
		times = 0
	case faults.Twice:
		times = 2
	case faults.Delay, faults.Hold:
		_ = http.NewResponseController(w).Flush() // send the earlier events now
		if !wait(r, blow) {
			return false
		}
	}
	for range times {
		if recordio.NewWriter(w).WriteFrame(f.text) != nil {
			return false
		}
	}
	return true
}

func (s *Stream) head(h http.Header) {
	if s.ID != "" {
		h.Set("Mesos-Stream-Id", s.ID)
	}
	h.Set("Content-Type", string(s.media))
	if s.container != "" {
		h.Set("Content-Type", s.container)
		h.Set("Message-Content-Type", string(s.media))
	}
}

func (s *Stream) take() (queue []frame, over bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue, s.queue, s.bytes = s.queue, nil, 0
	return queue, s.over
}
