package service

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// Code classifies an Error.
type Code int

// The error codes.
const (
	Internal         Code = iota // a failure of the scheduler itself
	Invalid                      // the request is malformed or exceeds a limit
	NotFound                     // the job, instance or task does not exist
	Conflict                     // the current state does not permit the request
	Unauthenticated              // the request requires a valid token
	PermissionDenied             // the role of the token is insufficient
	KeyReused                    // the idempotency key was used for a different request
	CursorExpired                // the events after a cursor are not available
	Uncertain                    // the change may or may not have been recorded
	Unavailable                  // the request may succeed later
	NoSpace                      // the disk is almost full
	TooManyStreams               // the token has reached its limit of open streams
)

// Error is the failure of an operation. Its message is meant for the client.
type Error struct {
	Code    Code
	Field   string // the part of the request that caused the error, or ""
	Message string

	cause error
}

func (e *Error) Error() string { return e.Message }

// Unwrap returns the error of the store, or the *fsm.RejectedError, that caused e, if any.
func (e *Error) Unwrap() error { return e.cause }

// errorf returns an Error. The text is truncated, because it may quote the request.
func errorf(code Code, field, format string, args ...any) *Error {
	return &Error{Code: code, Field: task.TruncateMessage(field), Message: task.TruncateLines(fmt.Sprintf(format, args...))}
}

func wrapError(code Code, cause error) *Error {
	e := errorf(code, "", "%v", cause)
	e.cause = cause
	return e
}

// NotLeaderError means that the request must be sent to the leader.
type NotLeaderError struct {
	Leader store.Node // zero if there is no leader; its URL may be unknown
	Outage error      // why there is no leader; nil if one is known, or an election may be in progress
}

func (e *NotLeaderError) Error() string {
	switch {
	case e.Outage != nil:
		return fmt.Sprintf(`the scheduler has no leader: %v; "dewar cluster status" shows what to do`, e.Outage)
	case e.Leader.ID == "":
		return "the scheduler has no leader; retry in a second"
	case e.Leader.URL == "":
		return fmt.Sprintf("the leader is %s, but this node does not know its URL yet", e.Leader.ID)
	}
	return fmt.Sprintf("the leader is %s, at %s", e.Leader.ID, e.Leader.URL)
}

// Unwrap returns store.ErrNotLeading.
func (e *NotLeaderError) Unwrap() error { return store.ErrNotLeading }

func rejectionError(r *fsm.RejectedError) *Error {
	switch r.Kind {
	case fsm.Missing:
		return wrapError(NotFound, r)
	case fsm.Invalid:
		return wrapError(Invalid, r)
	}
	return wrapError(Conflict, r)
}

// classify converts an error of the store or the scheduling loop to one of this package's
// types. It returns nil and unexpected errors unchanged.
func (n *Node) classify(err error) error {
	switch {
	case errors.Is(err, store.ErrNotLeading):
		return n.notLeaderError()
	case errors.Is(err, store.ErrUncertain):
		return wrapError(Uncertain, err)
	case errors.Is(err, store.ErrOldNodes):
		return wrapError(Conflict, err)
	case errors.Is(err, store.ErrFull):
		return wrapError(NoSpace, err)
	}
	return err
}

// suggest returns a hint that names the candidate most similar to name, or "".
func suggest(name string, candidates []string) string {
	if nearest := task.Nearest(name, candidates); nearest != "" {
		return "; did you mean " + nearest + "?"
	}
	return ""
}
