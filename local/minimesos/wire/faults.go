package wire

import (
	"bytes"
	"io"
	"net/http"
	"strings"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
	"github.com/mesos/mesos-go/api/v1/lib/master"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/faults"
)

// eventRulesKey is the context key of the *faults.Rules for events.
type eventRulesKey struct{}

// injectFault applies the fault rules to a call and passes it to h.
func injectFault(rules *faults.Rules, h http.Handler, w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	rewind := func() *http.Request {
		r.Body = io.NopCloser(bytes.NewReader(body))
		return r
	}
	injection := rules.Match(callType(rewind()))
	switch injection.Fault {
	case faults.Drop, faults.Disconnect:
		panic(http.ErrAbortHandler) // closes the connection
	case faults.DropResponse:
		h.ServeHTTP(discardWriter{}, rewind())
		panic(http.ErrAbortHandler)
	case faults.Duplicate:
		h.ServeHTTP(discardWriter{}, rewind())
	case faults.Delay, faults.Hold:
		if !waitForRelease(r, injection) {
			return
		}
	case faults.Reject:
		WriteError(w, Errorf(injection.Status, "Injected fault"))
		return
	}
	h.ServeHTTP(w, rewind())
}

// callType returns the type of the call in r, or "" if there is none. The type of a GET
// request is its path, such as "/slaves".
func callType(r *http.Request) string {
	var call encoding.Unmarshaler
	switch {
	case r.Method == http.MethodGet:
		return r.URL.Path
	case strings.HasSuffix(r.URL.Path, "/scheduler"):
		call = &scheduler.Call{}
	case strings.HasSuffix(r.URL.Path, "/executor"):
		call = &executor.Call{}
	default:
		call = &master.Call{}
	}
	if ReadCall(r, call) != nil {
		return ""
	}
	return typeOf(call)
}

// waitForRelease waits until the message may be delivered. It returns false if the client
// disconnects first.
func waitForRelease(r *http.Request, injection faults.Injection) bool {
	select {
	case <-injection.Until.Done():
		return true
	case <-r.Context().Done():
		return false
	}
}

// discardWriter discards a response that the client must not receive.
type discardWriter struct{}

func (discardWriter) Header() http.Header         { return http.Header{} }
func (discardWriter) Write(b []byte) (int, error) { return len(b), nil }
func (discardWriter) WriteHeader(int)             {}
