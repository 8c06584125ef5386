package api

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

// errResponseWritten is returned by a handler that has written its own response.
var errResponseWritten = errors.New("response already written")

// statusError is an error response with its HTTP status.
type statusError struct {
	status int
	body   v1.Refusal
}

func (e *statusError) Error() string { return e.body.Error }

func statusErrorf(status int, field, format string, args ...any) *statusError {
	return &statusError{status, v1.Refusal{Error: task.TruncateLines(fmt.Sprintf(format, args...)), Field: task.TruncateMessage(field)}}
}

// invalidf returns the error for a malformed part of a request.
func invalidf(field, format string, args ...any) *statusError {
	return statusErrorf(http.StatusBadRequest, field, format, args...)
}

var statusByCode = map[service.Code]int{
	service.Internal:         http.StatusInternalServerError,
	service.Invalid:          http.StatusBadRequest,
	service.NotFound:         http.StatusNotFound,
	service.Conflict:         http.StatusConflict,
	service.Unauthenticated:  http.StatusUnauthorized,
	service.PermissionDenied: http.StatusForbidden,
	service.KeyReused:        http.StatusUnprocessableEntity,
	service.CursorExpired:    http.StatusGone,
	service.Uncertain:        http.StatusServiceUnavailable,
	service.Unavailable:      http.StatusServiceUnavailable,
	service.NoSpace:          http.StatusInsufficientStorage,
	service.TooManyStreams:   http.StatusTooManyRequests,
}

// writeError writes the response for err.
func (c *call) writeError(err error) {
	e := c.toStatusError(err)
	c.writeJSON(e.status, e.body)
}

// toStatusError maps err to an error response, and sets the headers that belong to it.
func (c *call) toStatusError(err error) *statusError {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e
	}
	if e, ok := errors.AsType[*service.Error](err); ok {
		return c.fromServiceError(e)
	}
	if e, ok := errors.AsType[*service.NotLeaderError](err); ok {
		return c.redirectToLeader(e)
	}
	c.config.Log.Error(fmt.Sprintf("%s %s: %v", c.r.Method, c.r.URL.Path, err))
	return statusErrorf(http.StatusInternalServerError, "", "%v", err)
}

func (c *call) fromServiceError(e *service.Error) *statusError {
	body := v1.Refusal{Error: e.Message, Field: e.Field}
	switch e.Code {
	case service.Unauthenticated:
		c.w.Header().Set("WWW-Authenticate", "Bearer")
		body.Field = "Authorization"
		body.Error += " (Authorization: Bearer …); " + c.svc.TokenRemedy()
	case service.PermissionDenied:
		body.Field = "Authorization"
	case service.Uncertain:
		c.w.Header().Set("Retry-After", "1")
		body.Error += "; retry with the same Idempotency-Key, and the change is applied only once"
	}
	return &statusError{statusByCode[e.Code], body}
}

func (c *call) redirectToLeader(e *service.NotLeaderError) *statusError {
	if e.Outage == nil { // longer than a failover, so that a client that gives up learns the reason
		c.w.Header().Set("Dewar-Retry-For", strconv.Itoa(int(1.5*c.svc.Node().FailoverTime().Seconds())))
	}
	if e.Leader.URL == "" {
		c.w.Header().Set("Retry-After", "1")
		return statusErrorf(http.StatusServiceUnavailable, "", "%v", e)
	}
	c.w.Header().Set("Location", strings.TrimSuffix(e.Leader.URL, "/")+c.r.URL.RequestURI())
	return statusErrorf(http.StatusTemporaryRedirect, "", "%v", e)
}

func pathNotFound(r *http.Request) *statusError {
	return statusErrorf(http.StatusNotFound, "", "path %.100q not found; see /v1/openapi.json for the routes", r.URL.Path)
}
