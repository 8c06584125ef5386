package mesosapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
)

// Stream is the stream of events that answers a SUBSCRIBE.
type Stream struct {
	Header http.Header // headers of the response
	*Events
	line *connection
	stop func() bool
}

// Subscribe opens a stream. It is closed when ctx ends, if not before. The error is a *ResponseError if
// there was a response.
func (d *Peer) Subscribe(ctx context.Context, call encoding.Marshaler) (*Stream, error) {
	l, err := d.connect(ctx)
	if err != nil {
		return nil, err
	}
	s := &Stream{line: l, stop: context.AfterFunc(ctx, l.hangUp)}
	if err := s.open(call); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Stream) open(call encoding.Marshaler) error {
	const kind = "SUBSCRIBE"
	d := s.line.peer
	answer, err := s.line.ask(kind, call)
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		return s.line.refusal(kind, answer)
	}
	if media := answer.Header.Get("Content-Type"); media != d.Codec.Type.ContentType() {
		return fmt.Errorf("the %s sends events as %.100q, and we asked for %s", d.Name, media, d.Codec.Type)
	}
	s.Header, s.Events = answer.Header, NewEvents(answer.Body, d.Codec, d.Largest)
	return s.SetIdleTimeout(0)
}

// SetIdleTimeout sets how long the stream may be silent from now on; 0: without limit.
func (s *Stream) SetIdleTimeout(silence time.Duration) error {
	until := time.Time{}
	if silence > 0 {
		until = time.Now().Add(silence)
	}
	if err := s.line.SetDeadline(until); err != nil {
		return fmt.Errorf("wait for the %s's events: %w", s.line.peer.Name, err)
	}
	return nil
}

// Explain returns a descriptive error for err, with which the stream has ended.
func (s *Stream) Explain(err error) error {
	who := s.line.peer.Name
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the %s closed the stream in the middle of an event: %w", who, err)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("the %s closed the stream of events: %w", who, err)
	}
	return fmt.Errorf("read the %s's events: %w", who, err)
}

// Close ends the stream.
func (s *Stream) Close() {
	s.stop()
	s.line.hangUp()
}
