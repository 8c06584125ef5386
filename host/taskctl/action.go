package taskctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// Action describes a request to a task or one of its processes. The supervisor's response is
// decoded into it, and commands print it with --json.
type Action struct {
	ID      string          `json:"id"`
	Process string          `json:"process,omitempty"`
	Command string          `json:"asked"`
	Done    bool            `json:"done,omitempty"` // already in effect; otherwise recorded in the journal and pending
	Signal  task.Signal     `json:"signal,omitempty"`
	PID     int             `json:"pid,omitempty"` // the only recipient of Signal
	Limits  *task.Resources `json:"limits,omitempty"`
	Check   string          `json:"check,omitempty"` // snoozed check; empty means all
	Until   time.Time       `json:"until,omitzero"`  // end of the snooze

	Directory string `json:"directory,omitempty"` // where the supervisor saved the evidence
}

// String describes the request, or its effect if it is done.
func (a Action) String() string {
	process := text.Printable(a.Process)
	checks := "all checks"
	if a.Check != "" {
		checks = "check " + text.Printable(a.Check)
	}
	var summary string
	switch {
	case a.Directory != "":
		summary = fmt.Sprintf("saved evidence for %s in %s", process, a.Directory)
	case a.PID != 0:
		summary = fmt.Sprintf("sent %s to %s (pid %d)", a.Signal, process, a.PID)
	case a.Limits != nil && process != "":
		summary = fmt.Sprintf("resized %s to %s", process, taskview.FormatLimits(*a.Limits))
	case a.Limits != nil:
		summary = "resized to " + taskview.FormatLimits(*a.Limits)
	case !a.Until.IsZero():
		summary = checks + " snoozed until " + a.Until.Local().Format(time.DateTime)
	case a.Done && a.Command == "stop":
		summary = "stopped " + process
	case a.Done && a.Check != "":
		summary = checks + " " + a.Command + "d"
	case a.Done:
		summary = a.Command + "d"
	case a.Signal != "":
		summary = fmt.Sprintf("sending %s to %s", a.Signal, process)
	case process != "":
		summary = fmt.Sprintf("%s of %s requested", a.Command, process)
	default:
		summary = a.Command + " requested"
	}
	return "task " + a.ID + ": " + summary
}

// Send posts request to the control path of an active task and returns action, completed
// from the response.
func (c *Controller) Send(ctx context.Context, v *taskdir.View, path string, request any, action Action) (Action, error) {
	if err := CheckActive(v); err != nil {
		return action, err
	}
	action.ID = v.ID
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	if err := c.Call(ctx, v.Dir, path, request, &action); err != nil {
		return action, actionError(v, action, err)
	}
	return action, nil
}

// actionError adds the request to err and, if no supervisor responded, the reason.
func actionError(v *taskdir.View, action Action, err error) error {
	target := "task " + v.ID
	if action.Process != "" {
		target = task.Quote(action.Process) + " of " + target
	}
	err = fmt.Errorf("%s %s: %w", action.Command, target, err)
	rejected, ok := errors.AsType[*control.RejectedError](err)
	switch {
	case ok && rejected.Code == http.StatusNotFound:
		return fmt.Errorf(`%w: the supervisor is too old for this command; run "dewar upgrade %s"`, err, v.ID)
	case ok && rejected.Code < http.StatusInternalServerError:
		return cmdio.UsageError(err)
	case !errors.Is(err, control.ErrNoSupervisor):
		return err
	}
	if current, readErr := Read(v.Dir); readErr == nil {
		for _, problem := range taskview.SupervisionProblems(current, time.Now()) {
			err = fmt.Errorf("%w; %s", err, problem)
		}
	}
	return err
}
