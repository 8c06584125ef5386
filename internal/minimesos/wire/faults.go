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

	"github.com/dewarhq/dewar/internal/minimesos/faults"
)

// eventRules is the context key of the *faults.Rules for events.
type eventRules struct{}

// injectFault passes a call to h, after it has applied the rules for faults.
func injectFault(rules *faults.Rules, h http.Handler, w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	again := func() *http.Request {
		r.Body = io.NopCloser(bytes.NewReader(body))
		return r
	}
	blow := rules.Match(nameOf(again()))
	switch blow.Do {
	case faults.Drop, faults.Cut:
		panic(http.ErrAbortHandler) // closes the connection
	case faults.NoAnswer:
		h.ServeHTTP(nobody{}, again())
		panic(http.ErrAbortHandler)
	case faults.Twice:
		h.ServeHTTP(nobody{}, again())
	case faults.Delay, faults.Hold:
		if !wait(r, blow) {
			return
		}
	case faults.Answer:
		Refuse(w, Refused(blow.Status, "Hurt on purpose"))
		return
	}
	h.ServeHTTP(w, again())
}

// nameOf returns the type of the call in r, or "" if there is none.
func nameOf(r *http.Request) string {
	var call encoding.Unmarshaler
	switch {
	case strings.HasSuffix(r.URL.Path, "/scheduler"):
		call = &scheduler.Call{}
	case strings.HasSuffix(r.URL.Path, "/executor"):
		call = &executor.Call{}
	default:
		call = &master.Call{}
	}
	if Read(r, call) != nil {
		return ""
	}
	return typeOf(call)
}

// wait waits until the message may be delivered. It returns false if the client
// disconnects before.
func wait(r *http.Request, blow faults.Injection) bool {
	select {
	case <-blow.Until.Done():
		return true
	case <-r.Context().Done():
		return false
	}
}

// nobody discards an answer that the client must not receive.
type nobody struct{}

func (nobody) Header() http.Header         { return http.Header{} }
func (nobody) Write(b []byte) (int, error) { return len(b), nil }
func (nobody) WriteHeader(int)             {}
