package api

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
)

// pipeWriter is a response whose client reads from the other end of a pipe.
type pipeWriter struct {
	http.ResponseWriter
	net.Conn
}

func (w pipeWriter) Write(b []byte) (int, error) { return w.Conn.Write(b) }

// A request that waits for a turn takes it from a stalled client, but not from a slow one.
func TestTurnOfSlowClient(t *testing.T) {
	for name, tt := range map[string]struct {
		pause   time.Duration // before each chunk
		stalled bool
	}{
		"slow":    {pause: maxChunkTime / 2},
		"stalled": {pause: time.Minute, stalled: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				const chunks = 20
				var ts turns
				server, client := net.Pipe()
				first, err := ts.acquire(t.Context(), pipeWriter{Conn: server}, "a", 1)
				if err != nil {
					t.Fatal(err)
				}
				written := make(chan error, 1)
				go func() {
					defer server.Close()
					defer first.release()
					_, err := first.Write(make([]byte, chunks*chunkSize))
					written <- err
				}()
				go func() {
					for err := error(nil); err == nil; {
						time.Sleep(tt.pause)
						_, err = client.Read(make([]byte, chunkSize))
					}
				}()
				time.Sleep(3 * maxChunkTime)

				expired, cancel := context.WithCancel(t.Context())
				cancel()
				if _, err := ts.acquire(expired, httptest.NewRecorder(), "b", 1); err != nil {
					t.Errorf("another resource has to wait: %v", err)
				}
				_, err = ts.acquire(t.Context(), httptest.NewRecorder(), "a", 1)
				if rejected := err != nil && strings.Contains(err.Error(), "too many clients"); rejected == tt.stalled {
					t.Errorf("second request: got error %v", err)
				}
				if err := <-written; (err != nil) != tt.stalled {
					t.Errorf("first response: got error %v", err)
				}
				time.Sleep(2 * tt.pause)
				synctest.Wait()
			})
		})
	}
}
