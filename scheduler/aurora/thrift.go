package aurora

import (
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/http"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

const (
	jsonType   = "application/vnd.apache.thrift.json"
	binaryType = "application/vnd.apache.thrift.binary"
)

// formOf returns which of the two a header means to Aurora; "" if none.
func formOf(header string) string {
	switch name, _, _ := mime.ParseMediaType(header); name {
	case "application/json", "application/x-thrift", jsonType:
		return jsonType
	case binaryType:
		return binaryType
	}
	return ""
}

func protocol(form string, t thrift.TTransport) thrift.TProtocol {
	if form == binaryType {
		return thrift.NewTBinaryProtocolConf(t, nil)
	}
	return thrift.NewTJSONProtocol(t)
}

// thrift answers a call. The answer has the form of the request, unless Accept names the other.
func (c *call) thrift() {
	ctx, form := c.r.Context(), formOf(cmp.Or(c.r.Header.Get("Content-Type"), jsonType))
	if form == "" {
		http.Error(c.w, "the Content-Type is none of Thrift's: send "+jsonType+" or "+binaryType, http.StatusUnsupportedMediaType)
		return
	}
	in := protocol(form, thrift.NewStreamTransportR(c.r.Body))
	name, kind, sequence, err := in.ReadMessageBegin(ctx)
	if err != nil || kind != thrift.CALL {
		http.Error(c.w, "the body is no call in the form "+form+": check the Content-Type", http.StatusBadRequest)
		return
	}
	switch m, known := methods[name]; {
	case !known:
		err = fmt.Errorf("%s is not supported by Dewar's scheduler%s", task.Quote(name), instead[name])
	case c.who.Role >= m.may:
		c.count("scheduler_thrift_" + name + "_events")
		err = m.serve(c, in)
	case c.who.SignedIn:
		err = failure{authFailed, fmt.Errorf("%s may %s, and %s wants the role %s", c.who.Name, c.who.Role, name, m.may)}
	default:
		c.who.Admit(c.w, c.r, m.may, false) // asks for a password
		return
	}
	c.conclude(err)

	form = cmp.Or(formOf(c.r.Header.Get("Accept")), form)
	c.w.Header().Set("Content-Type", form)
	out := protocol(form, thrift.NewStreamTransportW(c.w))
	reply := struct {
		Success *response `thrift:"0"`
	}{&c.response}
	// An error means that the client has disconnected.
	_ = cmp.Or(out.WriteMessageBegin(ctx, name, thrift.REPLY, sequence), codec.Write(ctx, out, reply), out.WriteMessageEnd(ctx), out.Flush(ctx))
}

// code is Aurora's ResponseCode.
type code int

const (
	invalidRequest code = iota
	succeeded
	failed
	_
	authFailed
	jobUpdating
	transient // clients repeat the call
)

var codeNames = []string{"INVALID_REQUEST", "OK", "ERROR", "WARNING", "AUTH_FAILED", "JOB_UPDATING_ERROR", "ERROR_TRANSIENT"}

// failure is an error with another code than invalidRequest.
type failure struct {
	code code
	error
}

func (c *call) conclude(err error) {
	r := &c.response
	if r.Code, r.Server.Cluster = succeeded, c.Cluster; err != nil {
		f, _ := errors.AsType[failure](err)
		r.Code = f.code
		c.say("%v", err)
	}
	c.count("scheduler_thrift_response_" + codeNames[r.Code])
}

// say adds a sentence to the answer.
func (c *call) say(format string, args ...any) {
	c.response.Details = append(c.response.Details, first[string]{fmt.Sprintf(format, args...)})
}

// propose records an event. One that may have been recorded is not transient: Aurora's calls have
// no key by which a repetition would be known, and addInstances would add twice.
func (c *call) propose(e core.Event) error {
	err := c.who.Propose(c.r.Context(), e)
	_, refused := errors.AsType[*core.Refusal](err)
	switch {
	case err == nil || refused:
		return err
	case errors.Is(err, store.ErrNotLeading):
		return failure{transient, err}
	}
	return failure{failed, err}
}

// reason shortens a user's message for the log. Aurora has no limit, so it is not refused.
func reason(message string) string { return fmt.Sprintf("%.1000s", message) }
