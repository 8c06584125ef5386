package socket

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// grpcProber calls grpc.health.v1.Health/Check, from the gRPC Health Checking Protocol. Its two
// messages have one field each, and are encoded by hand.
type grpcProber struct {
	*target
	service   string
	tlsLoader *tlsLoader
}

func newGRPCProber(c *task.GRPCCheck, p ProcessContext) (*grpcProber, error) {
	t, err := newTarget(c.Host, c.Port, "", p)
	if err != nil {
		return nil, err
	}
	return &grpcProber{target: t, service: c.Service, tlsLoader: newTLSLoader(c.TLS, t.name, "h2", p)}, nil
}

// Probe makes the call over a new HTTP/2 connection.
func (p *grpcProber) Probe(deadline time.Time) healthcheck.Result {
	config, result, ok := p.tlsLoader.load()
	if !ok {
		return result
	}
	return p.probe(deadline, config, func(l *probeConn) healthcheck.Result { return p.call(l, deadline) })
}

// borrowedConn is a connection that a Transport uses for one call. The Transport closes it
// after writing everything, including the cancellation of an unanswered call. Close only
// signals that, and leaves the connection open.
type borrowedConn struct {
	net.Conn
	release func()
}

func (c borrowedConn) Close() error {
	c.release()
	return nil
}

func (p *grpcProber) call(l *probeConn, deadline time.Time) healthcheck.Result {
	ctx, cancel := context.WithDeadline(p.ctx, deadline)
	defer cancel()
	req, err := p.newRequest(ctx, deadline)
	if err != nil {
		return errorResult(healthcheck.Headers, err)
	}
	l.plain.SetDeadline(time.Time{}) // the context ends the call, and the cancellation must still be written
	released := make(chan struct{})
	l.returned = released
	conn := borrowedConn{l.Conn, sync.OnceFunc(func() { close(released) })}
	transport := &http.Transport{
		DisableKeepAlives: true, Protocols: new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	transport.Protocols.SetUnencryptedHTTP2(true) // TLS is handled below this connection
	// The Transport itself would add TLS again for the scheme https, and would repeat a rejected
	// call on the used connection. Without keep-alives, the client closes itself after the call.
	client, err := transport.NewClientConn(ctx, "http", p.hostPort())
	if err != nil {
		return errorResult(healthcheck.Headers, err)
	}
	resp, err := client.RoundTrip(req)
	if err != nil {
		return errorResult(healthcheck.Headers, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return healthcheck.Result{Outcome: judge.Fail, Phase: healthcheck.Headers, Reason: fmt.Sprintf("HTTP status %d", resp.StatusCode)}
	}
	message, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err != nil {
		return errorResult(healthcheck.Body, err)
	}
	return grpcResult(resp, message, p.process)
}

// newRequest returns the HTTP request for one call. Servers such as Kestrel and Tomcat reject a
// scheme that does not match the connection.
func (p *grpcProber) newRequest(ctx context.Context, deadline time.Time) (*http.Request, error) {
	scheme := "http"
	if p.tlsLoader != nil {
		scheme = "https"
	}
	address := scheme + "://" + p.hostPort() + "/grpc.health.v1.Health/Check"
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(healthRequest(p.service)))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{
		"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "User-Agent": {"dewar"},
		"Grpc-Timeout": {strconv.FormatInt(max(1, time.Until(deadline).Milliseconds()), 10) + "m"},
	}
	return req, nil
}

// healthRequest returns a framed HealthCheckRequest: field 1 is the service.
func healthRequest(service string) []byte {
	var message []byte
	if service != "" {
		message = append(binary.AppendUvarint([]byte{1<<3 | 2}, uint64(len(service))), service...)
	}
	frame := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))
	return append(frame, message...)
}

// codeNames are the names of gRPC's status codes, by number.
var codeNames = []string{
	"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED",
	"RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
}

const unimplemented = 12

// grpcResult interprets the message and the status, which is in the trailer or, if there is no
// message, in the header. A server without the health service gives no evidence about its
// health, so the check is misconfigured.
func grpcResult(resp *http.Response, message []byte, process ProcessContext) healthcheck.Result {
	result := healthcheck.Result{Outcome: judge.Fail, Phase: healthcheck.Body}
	trailer := resp.Trailer
	if trailer.Get("Grpc-Status") == "" { // a trailers-only response
		trailer = resp.Header
	}
	code, err := strconv.Atoi(trailer.Get("Grpc-Status"))
	switch {
	case err != nil || code < 0:
		result.Reason = "invalid gRPC response: missing status"
	case code == unimplemented:
		result.Outcome, result.Reason = judge.Misconfigured, "the server does not implement grpc.health.v1.Health (UNIMPLEMENTED); register that service, or use a tcp check"
	case code >= len(codeNames):
		result.Reason = fmt.Sprintf("gRPC status %d", code)
	case code != 0:
		result.Reason = healthcheck.Clean(fmt.Sprintf("gRPC status %s %s", codeNames[code], process.maskSecrets(statusMessage(trailer))))
	default:
		serving, err := servingStatus(message)
		if err != nil {
			result.Reason = err.Error()
		} else if result.Excerpt = serving; serving == "SERVING" {
			result.Outcome = judge.OK
		} else {
			result.Reason = "serving status " + serving
		}
	}
	return result
}

// statusMessage returns the percent-encoded Grpc-Message, decoded if it is valid.
func statusMessage(trailer http.Header) string {
	raw := trailer.Get("Grpc-Message")
	if decoded, err := url.PathUnescape(raw); err == nil {
		return decoded
	}
	return raw
}

// servingStatus parses a framed HealthCheckResponse: field 1 is an enum.
func servingStatus(frame []byte) (string, error) {
	errInvalid := errors.New("invalid HealthCheckResponse")
	if len(frame) < 5 || frame[0] != 0 || int(binary.BigEndian.Uint32(frame[1:])) != len(frame)-5 {
		return "", errInvalid
	}
	value, message := uint64(0), frame[5:]
	for len(message) > 0 {
		key, n := binary.Uvarint(message)
		if n <= 0 || key&7 != 0 {
			return "", errInvalid
		}
		v, m := binary.Uvarint(message[n:])
		if m <= 0 {
			return "", errInvalid
		}
		message = message[n+m:]
		if key>>3 == 1 {
			value = v
		}
	}
	names := []string{"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"}
	if value >= uint64(len(names)) {
		return "", errInvalid
	}
	return names[value], nil
}
