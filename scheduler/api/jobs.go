package api

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/web"
)

// hiddenHeader is set on a response about a job whose secrets are hidden. It lists the fields.
const hiddenHeader = "Dewar-Hidden"

func (c *call) listJobs() (any, error) { return c.svc.Jobs(c.principal, c.query("job")) }

func (c *call) createJob() (any, error) {
	checkOnly, err := c.boolParam("check")
	if err != nil {
		return nil, err
	}
	if checkOnly {
		return c.svc.CheckCreate(c.principal, c.body)
	}
	return c.svc.Create(c.r.Context(), c.caller(), c.body)
}

func (c *call) jobStatus() (any, error) {
	status, err := c.svc.JobStatus(c.principal, c.jobKey())
	if err != nil || c.config.FormatJob == nil || !web.WantsHTML(c.r) {
		return status, err
	}
	writeTextPage(c.w, c.config.FormatJob(&status))
	return nil, errResponseWritten
}

// writeTextPage sends plain text that the browser reloads every five seconds.
func writeTextPage(w http.ResponseWriter, page string) {
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Refresh", "5")
	_, _ = io.WriteString(w, page) // the client may have disconnected
}

func (c *call) jobConfig() (any, error) {
	job, hidden, err := c.svc.JobConfig(c.principal, c.jobKey())
	setHiddenHeader(c.w, hidden)
	return map[string][]task.Job{"jobs": {job}}, err
}

func (c *call) diffJob() (any, error) {
	diff, hidden, err := c.svc.Diff(c.principal, c.jobKey(), c.body)
	setHiddenHeader(c.w, hidden)
	return diff, err
}

func setHiddenHeader(w http.ResponseWriter, fields []string) {
	if len(fields) > 0 {
		w.Header().Set(hiddenHeader, strings.Join(fields, ", "))
	}
}

func (c *call) jobHistory() (any, error) {
	instance, err := c.intParam("instance", service.AllInstances)
	if err != nil {
		return nil, err
	}
	return c.svc.History(c.principal, c.jobKey(), instance)
}

func (c *call) explainJob() (any, error) {
	instance, err := c.intParam("instance", service.AllInstances)
	if err != nil {
		return nil, err
	}
	inspect, err := c.boolParam("inspect")
	if err != nil {
		return nil, err
	}
	if inspect {
		return c.svc.Inspect(c.r.Context(), c.principal, c.jobKey(), instance)
	}
	return c.svc.Why(c.r.Context(), c.principal, c.jobKey(), instance)
}

// jobOperation returns the handler for an operation on the job in the path, with a JSON body.
func jobOperation[In any](op func(*service.Service, context.Context, service.Caller, fsm.Key, In) (v1.Done, error)) func(*call) (any, error) {
	return func(c *call) (any, error) {
		in, err := decodeBody[In](c.body)
		if err != nil {
			return nil, err
		}
		return op(c.svc, c.r.Context(), c.caller(), c.jobKey(), in)
	}
}

// scaleJob requires the instance count, because its zero value would stop the job.
func (c *call) scaleJob() (any, error) {
	in, err := decodeBody[v1.Scale](c.body)
	if err != nil {
		return nil, err
	}
	var given struct{ Instances *int }
	if err := json.Unmarshal(c.body, &given); err != nil || given.Instances == nil {
		return nil, invalidf("instances", "instances is required")
	}
	return c.svc.Scale(c.r.Context(), c.caller(), c.jobKey(), in)
}

func (c *call) keepAlive() (any, error) { return c.svc.KeepAlive(c.caller().Principal, c.jobKey()) }

func (c *call) updateJob() (any, error) {
	instances, err := c.intListParam("instances")
	if err != nil {
		return nil, err
	}
	in := service.UpdateRequest{JobFile: c.body, Instances: instances, Reason: c.query("reason")}
	if in.CanaryIfReplacing, err = c.boolParam("canary_if_replacing"); err != nil {
		return nil, err
	}
	if in.KeepEmpty, err = c.boolParam("keep_empty"); err != nil {
		return nil, err
	}
	return c.svc.Update(c.r.Context(), c.caller(), c.jobKey(), in)
}

func (c *call) controlUpdate() (any, error) {
	in, err := decodeBody[v1.Reason](c.body)
	if err != nil {
		return nil, err
	}
	force, err := c.boolParam("force")
	if err != nil {
		return nil, err
	}
	control := fsm.UpdateControlled{Job: c.jobKey(), Action: fsm.Action(c.r.PathValue("action")), Reason: in.Reason, Force: force}
	return c.svc.ControlUpdate(c.r.Context(), c.caller(), control)
}

func (c *call) listUpdates() (any, error) { return c.svc.Updates(c.principal, c.jobKey()) }

func (c *call) listRevisions() (any, error) {
	withDiffs, err := c.boolParam("diff")
	if err != nil {
		return nil, err
	}
	return c.svc.Revisions(c.principal, c.jobKey(), withDiffs)
}

func (c *call) removeJob() (any, error) {
	return c.svc.Remove(c.r.Context(), c.caller(), c.jobKey(), c.query("reason"))
}

func (c *call) cronStatus() (any, error) {
	count, err := c.intParam("next", 5)
	if err != nil {
		return nil, err
	}
	return c.svc.Cron(c.principal, c.jobKey(), count)
}

func (c *call) controlCron() (any, error) {
	in, err := decodeBody[v1.Reason](c.body)
	if err != nil {
		return nil, err
	}
	control := fsm.CronControlled{Job: c.jobKey(), Action: fsm.CronAction(c.r.PathValue("action")), Reason: in.Reason}
	return c.svc.ControlCron(c.r.Context(), c.caller(), control)
}

func (c *call) listTasks() (any, error) {
	limit, err := c.intParam("limit", 1000)
	if err != nil {
		return nil, err
	}
	return c.svc.Tasks(c.principal, service.TaskQuery{Job: c.query("job"), Status: c.query("status"), Agent: c.query("agent"), Limit: limit})
}

func (c *call) getTask() (any, error) { return c.svc.Task(c.principal, c.r.PathValue("id")) }

func (c *call) getTaskQuotation() (any, error) {
	return c.svc.TaskQuotation(c.r.Context(), c.principal, c.jobKey(), c.query("task"), c.query("process"))
}

func (c *call) getTaskRuns() (any, error) {
	return c.svc.TaskRuns(c.r.Context(), c.principal, c.r.PathValue("id"))
}
