//go:build linux

package pull

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// isTransient reports whether a pull failed because of the network, the registry's condition or
// this host's disk, so that the same image may be pulled later or elsewhere.
func isTransient(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok { // one for each endpoint
		return slices.ContainsFunc(joined.Unwrap(), isTransient)
	}
	switch e := err.(type) {
	case nil, blockedAddressError:
		return false
	case interruptedError, proxyError:
		return true
	case *statusError:
		return isTransientStatus(e.status)
	case *net.OpError:
		if lookup, ok := errors.AsType[*net.DNSError](e); ok {
			return !lookup.IsNotFound // most likely the registry's name is misspelled
		}
		return !errors.As(e, new(blockedAddressError))
	case *url.Error:
		if e.Timeout() || errors.Is(e, io.EOF) || errors.Is(e, io.ErrUnexpectedEOF) {
			return true
		}
	}
	return isDiskFull(err) || isAborted(err) || isTransient(errors.Unwrap(err))
}

// isTransientStatus reports whether a request that got a status is retried: after 408, 429 and
// 5xx.
func isTransientStatus(status int) bool {
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

// abortedRE matches the errors that isAborted recognizes. net/http does not export them. A stream
// error that is not from the peer means that the response was malformed.
var abortedRE = regexp.MustCompile(strings.Join([]string{
	`^stream error: .*; received from peer$`,
	`^http2: .*GOAWAY`,
	`^http2: client conn could not be established$`,
	`^http: server closed idle connection$`,
}, "|"))

// isAborted reports whether err itself means that a server has reset an HTTP/2 stream, has sent
// GOAWAY, has rejected the request on every connection, or has closed a new one before the request was
// sent. A demand for HTTP/1.1 does not count, because a retry would use HTTP/2 again.
func isAborted(err error) bool {
	if errors.Is(err, errRejected) {
		return true
	}
	message := err.Error()
	return abortedRE.MatchString(message) && !strings.Contains(message, "HTTP_1_1_REQUIRED")
}

// proxyError is a proxy's response to CONNECT with a transient status. It is not a statusError,
// because it does not show that the server exists.
type proxyError struct{ status int }

func (e proxyError) Error() string {
	return fmt.Sprintf("the proxy responded with %d %s", e.status, http.StatusText(e.status))
}

// checkProxyResponse is an http.Transport's OnProxyConnectResponse. Without it, the error would not
// have the status.
func checkProxyResponse(_ context.Context, _ *url.URL, _ *http.Request, response *http.Response) error {
	if isTransientStatus(response.StatusCode) {
		return proxyError{response.StatusCode}
	}
	return nil
}

// interruptedError means that the body of a response was cut short.
type interruptedError struct {
	error
	progressed bool // the next attempt resumes further on than any before
}

func (e interruptedError) Unwrap() error { return e.error }
