package supervisor

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// controlRoute defines one request of the control protocol.
type controlRoute struct {
	method, path string

	decode func(body []byte) (any, error)                                     // runs in the request's goroutine
	handle func(s *supervisor, ctx context.Context, req controlRequest) error // runs in the loop, which an error stops

	// handleInQuarantine replaces handle for a quarantined task. If it is nil, the request is
	// rejected.
	handleInQuarantine func(q *quarantinedTask, req controlRequest) error
}

// controlRoutes returns the server's side of the control protocol. A new request needs a row
// here, and its path and body in package control.
func controlRoutes() []controlRoute {
	return []controlRoute{
		recordedRoute(control.PathKill, func(s *supervisor, r control.Kill, by string) (machine.Record, error) {
			time.Sleep(time.Duration(min(r.Delay, control.MaxKillDelay))) // blocks the loop on purpose
			return killRecord(r, by, s.launch.defaultGrace())
		}).inQuarantine((*quarantinedTask).handleKillRequest),
		recordedRoute(control.PathRestart, func(_ *supervisor, r control.Process, by string) (machine.Record, error) {
			return machine.RestartRequested{Process: r.Process, By: by}, nil
		}),
		recordedRoute(control.PathStop, func(_ *supervisor, r control.Process, by string) (machine.Record, error) {
			return machine.StopRequested{Process: r.Process, By: by}, nil
		}),
		recordedRoute(control.PathStart, func(_ *supervisor, r control.Process, by string) (machine.Record, error) {
			return machine.StartRequested{Process: r.Process, By: by}, nil
		}),
		recordedRoute(control.PathSignal, func(_ *supervisor, r control.Signal, by string) (machine.Record, error) {
			if r.Signal.Number() == 0 {
				return nil, fmt.Errorf("unknown signal %q", string(r.Signal))
			}
			return machine.SignalRequested{RunID: task.RunID{Process: r.Process}, Signal: r.Signal, By: by}, nil
		}),
		recordedRoute(control.PathResize, func(_ *supervisor, r control.Resize, by string) (machine.Record, error) {
			return machine.ResizeRequested{Process: r.Process, Limits: r.Limits, By: by}, nil
		}),
		recordedRoute(control.PathPause, func(_ *supervisor, _ noBody, by string) (machine.Record, error) {
			return machine.PauseRequested{By: by}, nil
		}),
		recordedRoute(control.PathUnpause, func(_ *supervisor, _ noBody, by string) (machine.Record, error) {
			return machine.UnpauseRequested{By: by}, nil
		}),
		recordedRoute(control.PathSnooze, func(s *supervisor, r control.Snooze, by string) (machine.Record, error) {
			r.Reason = machine.SanitizeLine(r.Reason)
			return s.checks.snooze(r, by)
		}),
		recordedRoute(control.PathUnsnooze, func(s *supervisor, r control.Unsnooze, by string) (machine.Record, error) {
			id, err := s.launch.resolveCheck(r.Check)
			return machine.Unsnoozed{Process: id.Process, Check: id.Check, By: by}, err
		}),
		directRoute(http.MethodPost, control.PathEvidence, func(s *supervisor, req controlRequest, r control.Evidence) {
			s.evidence.collectOnRequest(req, r.Process)
		}),
		directRoute(http.MethodPost, control.PathUpgrade, func(s *supervisor, req controlRequest, _ noBody) {
			s.upgrader.start(req, s.machine.TaskState)
		}).inQuarantine((*quarantinedTask).handleUpgradeRequest),
		directRoute(http.MethodGet, control.PathStatus, func(s *supervisor, req controlRequest, _ noBody) {
			state := s.machine.State()
			req.respond <- controlResponse{value: control.Status{Pid: os.Getpid(), Version: s.Version, State: &state}}
		}).inQuarantine((*quarantinedTask).handleStatusRequest),
		directRoute(http.MethodGet, control.PathMetrics, func(s *supervisor, req controlRequest, _ noBody) {
			req.respond <- controlResponse{value: s.metricsRenderer()}
		}).inQuarantine((*quarantinedTask).handleMetricsRequest),
	}
}

// recordedRoute returns the route of a POST that is written to the journal before it is
// executed. An error from toRecord rejects the request as invalid.
func recordedRoute[T any](path string, toRecord func(s *supervisor, body T, by string) (machine.Record, error)) controlRoute {
	handle := func(s *supervisor, ctx context.Context, req controlRequest) error {
		record, err := toRecord(s, req.body.(T), machine.SanitizeLine(req.by))
		if err != nil {
			req.reject(http.StatusBadRequest, err)
			return nil
		}
		return s.commitRequest(ctx, req, record)
	}
	return controlRoute{method: http.MethodPost, path: path, decode: decodeBody[T], handle: handle}
}

// directRoute returns the route of a request that is not recorded. serve must respond exactly
// once, possibly later.
func directRoute[T any](method, path string, serve func(s *supervisor, req controlRequest, body T)) controlRoute {
	handle := func(s *supervisor, _ context.Context, req controlRequest) error {
		serve(s, req, req.body.(T))
		return nil
	}
	return controlRoute{method: method, path: path, decode: decodeBody[T], handle: handle}
}

// inQuarantine returns the route with a handler for quarantined tasks.
func (r controlRoute) inQuarantine(handle func(*quarantinedTask, controlRequest) error) controlRoute {
	r.handleInQuarantine = handle
	return r
}

// noBody is the body type of a request whose body is ignored.
type noBody struct{}

// decodeBody parses a request body as a T. An empty body yields the zero value.
func decodeBody[T any](data []byte) (any, error) {
	var body T
	if _, ignored := any(body).(noBody); ignored || len(data) == 0 {
		return body, nil
	}
	if err := json.Unmarshal(data, &body); err != nil {
		return nil, fmt.Errorf("read the request: %w", err)
	}
	return body, nil
}
