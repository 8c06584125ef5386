package service

import (
	"context"
	"errors"
	"time"
)

// DefaultMaxStreams is the default of Config.MaxStreams.
const DefaultMaxStreams = 1000

// tokenCheckInterval is how often an idle stream checks its token.
const tokenCheckInterval = time.Second

var errTokenChanged = errors.New("the token was revoked, or its permissions have changed")

// RunStream calls serve, which writes a response of unlimited duration, and counts it toward the
// streams of the principal's token. Clients without a token share one limit.
//
// If the token is revoked or its permissions change, the context of serve is canceled and checkToken
// returns an error. serve must call checkToken between reading data and sending it.
//
// RunStream returns an error only if it did not call serve.
func (s *Service) RunStream(ctx context.Context, p Principal, serve func(ctx context.Context, checkToken func() error)) error {
	if s.tokens == nil {
		serve(ctx, func() error { return nil })
		return nil
	}
	release, ok := s.streams.TryAcquire(p.token, s.config.MaxStreams)
	if !ok {
		return errorf(TooManyStreams, "", "too many open streams for token %s (limit %d); close some, or raise the scheduler's max-token-streams", p.Name, s.config.MaxStreams)
	}
	defer release()
	checkToken := func() error {
		table, err := s.tokens.load()
		if err == nil && !table.grants(p) {
			return errTokenChanged
		}
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		cancel(pollUntilError(ctx, checkToken))
	}()
	defer func() { // serve may panic with http.ErrAbortHandler
		cancel(nil)
		<-done
	}()
	serve(ctx, checkToken)
	return nil
}

// pollUntilError returns the first error of check, or nil when ctx is done.
func pollUntilError(ctx context.Context, check func() error) error {
	ticker := time.NewTicker(tokenCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			if err := check(); err != nil {
				return err
			}
		}
	}
}
