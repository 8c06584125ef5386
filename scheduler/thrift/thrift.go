package thrift

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/http"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

const (
	jsonType   = "application/vnd.apache.thrift.json"
	binaryType = "application/vnd.apache.thrift.binary"
)

// maxMethodName limits the length of the method name, which the response echoes.
const maxMethodName = 256

// thriftMediaType returns the Thrift media type that Aurora selects for a header value, or "".
func thriftMediaType(header string) string {
	switch name, _, _ := mime.ParseMediaType(header); name {
	case "application/json", "application/x-thrift", jsonType:
		return jsonType
	case binaryType:
		return binaryType
	}
	return ""
}

func newProtocol(mediaType string, t thrift.TTransport) thrift.TProtocol {
	if mediaType == binaryType {
		return thrift.NewTBinaryProtocolConf(t, nil)
	}
	return thrift.NewTJSONProtocol(t)
}

// serveThrift handles an RPC. The response uses the request's protocol, unless Accept names the
// other.
func (c *call) serveThrift() {
	ctx, mediaType := c.r.Context(), thriftMediaType(cmp.Or(c.r.Header.Get("Content-Type"), jsonType))
	if mediaType == "" {
		http.Error(c.w, "unsupported Content-Type: expected "+jsonType+" or "+binaryType, http.StatusUnsupportedMediaType)
		return
	}
	in := newProtocol(mediaType, thrift.NewStreamTransportR(bytes.NewReader(c.body)))
	name, kind, sequence, err := in.ReadMessageBegin(ctx)
	if err != nil || kind != thrift.CALL || len(name) > maxMethodName {
		http.Error(c.w, "the body is not a Thrift call in "+mediaType+"; check the Content-Type", http.StatusBadRequest)
		return
	}
	m, known := methods[name]
	switch denied := c.visitor.AuthorizeAny(m.minRole); {
	case !known:
		err = fmt.Errorf("%s is not supported by Dewar's scheduler%s", task.Quote(name), unsupportedHints[name])
	case denied == nil:
		if m.minRole == service.Read {
			w, release, ok := c.visitor.AwaitTurn(c.w, c.r, name)
			if !ok {
				return
			}
			defer release()
			c.w = w
		}
		c.incrementCounter("scheduler_thrift_" + name + "_events")
		err = m.serve(c, in)
	case c.visitor.Authenticated:
		err = codedError{codeAuthFailed, denied}
	default:
		c.visitor.Admit(c.w, c.r, m.minRole, false) // writes the authentication challenge
		return
	}
	c.finishResponse(err)
	c.response = service.RedactAcrossJobs(c.visitor.Principal, c.response, func(t wire.TaskConfig) fsm.Key { return coreKey(t.Job) })

	mediaType = cmp.Or(thriftMediaType(c.r.Header.Get("Accept")), mediaType)
	c.w.Header().Set("Content-Type", mediaType)
	out := newProtocol(mediaType, thrift.NewStreamTransportW(c.w))
	reply := struct {
		Success *response `thrift:"0"`
	}{&c.response}
	// An error means that the client has disconnected.
	_ = cmp.Or(out.WriteMessageBegin(ctx, name, thrift.REPLY, sequence), codec.Write(ctx, out, reply), out.WriteMessageEnd(ctx), out.Flush(ctx))
}

// responseCode is Aurora's ResponseCode.
type responseCode int

const (
	codeInvalidRequest responseCode = iota
	codeOK
	codeError
	_
	codeAuthFailed
	codeJobUpdating
	codeTransient // clients retry the call
)

var codeNames = []string{"INVALID_REQUEST", "OK", "ERROR", "WARNING", "AUTH_FAILED", "JOB_UPDATING_ERROR", "ERROR_TRANSIENT"}

// codedError is an error with a response code other than the default, codeInvalidRequest.
type codedError struct {
	code responseCode
	error
}

func (c *call) finishResponse(err error) {
	r := &c.response
	r.Code = codeOK
	r.Server.Cluster = c.svc.ClusterName()
	if err != nil {
		coded, _ := errors.AsType[codedError](err)
		r.Code = coded.code
		c.addDetail("%v", err)
	}
	c.incrementCounter("scheduler_thrift_response_" + codeNames[r.Code])
}

// addDetail adds a message to the response.
func (c *call) addDetail(format string, args ...any) {
	c.response.Details = append(c.response.Details, field1[string]{task.TruncateLines(fmt.Sprintf(format, args...))})
}

// propose appends an event to the log. An uncertain outcome is not reported as transient:
// Aurora's RPCs have no idempotency key, so a retried addInstances would add twice.
func (c *call) propose(e fsm.Event) error {
	warnings, err := c.svc.Propose(c.r.Context(), service.Caller{Principal: c.visitor.Principal}, e)
	for _, warning := range warnings {
		c.addDetail("%s", warning)
	}
	if _, rejected := errors.AsType[*fsm.RejectedError](err); err == nil || rejected {
		return err
	}
	if _, notLeader := errors.AsType[*service.NotLeaderError](err); notLeader {
		return codedError{codeTransient, err}
	}
	if e, ok := errors.AsType[*service.Error](err); ok && e.Code == service.PermissionDenied {
		return codedError{codeAuthFailed, err}
	}
	return codedError{codeError, err}
}

// truncateReason shortens a user's message for the log. Aurora has no limit, so a long message
// is not rejected.
func truncateReason(message string) string { return fmt.Sprintf("%.1000s", message) }
