package master

import (
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/master"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/master/machine"
	"github.com/dewarhq/dewar/local/minimesos/wire"
)

func (m *Master) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/scheduler", m.serve("mesos-master-scheduler", m.serveScheduler))
	mux.HandleFunc("/api/v1", m.serve("mesos-master-readwrite", m.serveOperator))
	for _, path := range []string{machine.SlavesEndpoint, machine.RolesEndpoint} {
		handler := m.serve("mesos-master-readonly", func(w http.ResponseWriter, _ *http.Request) error { return m.serveEndpoint(w, path) })
		mux.HandleFunc("GET "+path, handler)
		mux.HandleFunc("GET /master"+path, handler)
	}
	return mux
}

// serve wraps an API handler. It rejects unauthenticated clients, and all calls until recovery
// has finished.
func (m *Master) serve(realm string, api func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !m.authenticate(r) {
			w.Header().Set("WWW-Authenticate", fmt.Sprintf("Basic realm=%q", realm))
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		err := wire.Errorf(http.StatusServiceUnavailable, "Master has not finished recovery")
		if !time.Now().Before(m.readyAt) {
			err = api(w, r)
		}
		if err != nil {
			wire.WriteError(w, err)
		}
	}
}

func (m *Master) authenticate(r *http.Request) bool {
	principal, secret, _ := r.BasicAuth()
	return m.config.Secret == "" || principal == m.config.Principal && subtle.ConstantTimeCompare([]byte(secret), []byte(m.config.Secret)) == 1
}

func (m *Master) serveScheduler(w http.ResponseWriter, r *http.Request) error {
	var call scheduler.Call
	if err := wire.ReadCall(r, &call); err != nil {
		return err
	}
	if problem := machine.Validate(&call); problem != "" {
		return wire.ValidationErrorf(&call, "%s", problem)
	}
	id := r.Header.Get("Mesos-Stream-Id")
	if call.Type == scheduler.Call_SUBSCRIBE {
		if id != "" {
			return wire.Errorf(http.StatusBadRequest, "Subscribe calls should not include the 'Mesos-Stream-Id' header")
		}
		return m.subscribe(w, r, func(stream string) machine.Input { return machine.SchedulerCall{Stream: stream, Call: &call} })
	}
	reply, err := m.submit(request{input: machine.SchedulerCall{Stream: id, Call: &call}})
	if err == nil {
		w.WriteHeader(reply.Status)
	}
	return err
}

func (m *Master) serveOperator(w http.ResponseWriter, r *http.Request) error {
	var call master.Call
	if err := wire.ReadCall(r, &call); err != nil {
		return err
	}
	if call.Type == master.Call_SUBSCRIBE {
		return m.subscribe(w, r, func(stream string) machine.Input { return machine.OperatorCall{Stream: stream, Call: &call} })
	}
	reply, err := m.submit(request{input: machine.OperatorCall{Call: &call}})
	if err == nil && reply.Response != nil {
		wire.WriteResponse(w, r, reply.Response)
	} else if err == nil {
		w.WriteHeader(reply.Status)
	}
	return err
}

func (m *Master) serveEndpoint(w http.ResponseWriter, path string) error {
	reply, err := m.submit(request{input: machine.EndpointRequest{Path: path}})
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(reply.JSON)
}

// subscribe serves a new stream until it is closed.
func (m *Master) subscribe(w http.ResponseWriter, r *http.Request, newInput func(stream string) machine.Input) error {
	stream, err := wire.NewStream(r)
	if err != nil {
		return err
	}
	stream.ID = newID()
	if _, err := m.submit(request{input: newInput(stream.ID), stream: stream}); err != nil {
		return err
	}
	stream.Serve(w, r)
	select {
	case m.requests <- request{input: machine.StreamClosed{Stream: stream.ID}}:
	case <-m.done:
	}
	return nil
}

// submit passes a request to the loop and returns the reply. It returns an error if the state
// machine rejects the call or the loop has stopped.
func (m *Master) submit(req request) (reply machine.Reply, err error) {
	req.reply = make(chan machine.Reply, 1)
	errStopping := wire.Errorf(http.StatusServiceUnavailable, "The master is shutting down")
	select {
	case m.requests <- req:
	case <-m.done:
		return reply, errStopping
	}
	select {
	case reply = <-req.reply:
	case <-m.done:
		return reply, errStopping
	}
	if reply.Status >= http.StatusBadRequest {
		return reply, wire.Errorf(reply.Status, "%s", reply.Text)
	}
	return reply, nil
}
