package rejecting

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
)

// maxRequests is the number of requests after which the server only closes connections, which ends a flood.
const maxRequests = 20

// Server resets every request with PROTOCOL_ERROR, as nginx does for "return 444".
type Server struct {
	*httptest.Server
	Requests atomic.Int32
}

// Start starts a server, which stops when the test ends. Its Client trusts it.
func Start(tb testing.TB) *Server {
	s := &Server{Server: httptest.NewUnstartedServer(nil)}
	s.EnableHTTP2 = true
	s.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){http2.NextProtoTLS: s.serveConn}
	s.StartTLS()
	tb.Cleanup(s.Close)
	return s
}

// serveConn ignores errors, which show in the client's result.
func (s *Server) serveConn(_ *http.Server, conn *tls.Conn, _ http.Handler) {
	_, _ = io.CopyN(io.Discard, conn, int64(len(http2.ClientPreface)))
	framer := http2.NewFramer(conn, conn)
	_ = framer.WriteSettings()
	for {
		frame, err := framer.ReadFrame()
		if err != nil {
			return
		}
		header := frame.Header()
		if header.Type != http2.FrameHeaders {
			continue
		}
		if s.Requests.Add(1) > maxRequests {
			return
		}
		_ = framer.WriteRSTStream(header.StreamID, http2.ErrCodeProtocol)
	}
}
