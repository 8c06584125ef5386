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

// Stream is the event stream in the response to a SUBSCRIBE call.
type Stream struct {
	Header http.Header // headers of the response
	*Events
	conn *connection
	stop func() bool
}

// Subscribe opens a stream. It is closed when ctx ends, if not before. The error is a *ResponseError if
// there was a response.
func (p *Peer) Subscribe(ctx context.Context, call encoding.Marshaler) (*Stream, error) {
	conn, err := p.connect(ctx)
	if err != nil {
		return nil, err
	}
	s := &Stream{conn: conn, stop: context.AfterFunc(ctx, conn.close)}
	if err := s.open(call); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Stream) open(call encoding.Marshaler) error {
	const kind = "SUBSCRIBE"
	p := s.conn.peer
	resp, err := s.conn.roundTrip(kind, call)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return s.conn.responseError(kind, resp)
	}
	if media := resp.Header.Get("Content-Type"); media != p.Codec.Type.ContentType() {
		return fmt.Errorf("the %s sent events as %.100q, expected %s", p.Name, media, p.Codec.Type)
	}
	s.Header, s.Events = resp.Header, NewEvents(resp.Body, p.Codec, p.MaxEventSize)
	return s.SetIdleTimeout(0)
}

// SetIdleTimeout sets how long the stream may be idle from now on. Zero means no limit.
func (s *Stream) SetIdleTimeout(timeout time.Duration) error {
	deadline := time.Time{}
	if timeout > 0 {
		deadline = time.Now().Add(timeout)
	}
	if err := s.conn.SetDeadline(deadline); err != nil {
		return fmt.Errorf("wait for the %s's events: %w", s.conn.peer.Name, err)
	}
	return nil
}

// Explain returns a descriptive error for err, with which the stream has ended.
func (s *Stream) Explain(err error) error {
	peerName := s.conn.peer.Name
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the %s closed the stream in the middle of an event: %w", peerName, err)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("the %s closed the event stream: %w", peerName, err)
	}
	return fmt.Errorf("read the %s's events: %w", peerName, err)
}

// Close ends the stream.
func (s *Stream) Close() {
	s.stop()
	s.conn.close()
}
