package client

import (
	"context"
	"net/http"
	"strconv"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// TaskFilter selects tasks in [Client.ListTasks]. An empty field matches all tasks.
type TaskFilter struct {
	Job    string // job key or pattern
	Status string // a task status, or [v1.TaskFilterActive]
	Agent  string // agent ID or host name
	Limit  int    // maximum number of tasks; 0 means the scheduler's default of 1000
}

// ListTasks returns the tasks that match filter, newest first.
func (c *Client) ListTasks(ctx context.Context, filter TaskFilter) ([]v1.Task, error) {
	limit := ""
	if filter.Limit != 0 {
		limit = strconv.Itoa(filter.Limit)
	}
	path := withQuery("/v1/tasks", "job", filter.Job, "status", filter.Status, "agent", filter.Agent, "limit", limit)
	var list v1.Tasks
	err := c.Do(ctx, http.MethodGet, path, nil, &list)
	return list.Tasks, err
}

// Task returns a task with its events.
func (c *Client) Task(ctx context.Context, id string) (*v1.Task, error) {
	return call[v1.Task](ctx, c, http.MethodGet, "/v1/tasks/"+escapeSegment(id), nil)
}

// TaskRuns returns the recent runs of a task's processes. The error satisfies [IsNotFound] if the
// observer of the task's host cannot report them.
func (c *Client) TaskRuns(ctx context.Context, id string) (*v1.TaskRuns, error) {
	return call[v1.TaskRuns](ctx, c, http.MethodGet, "/v1/tasks/"+escapeSegment(id)+"/runs", nil)
}

// TaskQuotation returns the lines of a task's logs that explain its failure. process is the one that has
// failed, or empty. The error satisfies [IsNotFound] if the observer of the task's host cannot quote them.
func (c *Client) TaskQuotation(ctx context.Context, key, id, process string) (*v1.Quotation, error) {
	path := withQuery(JobPath(key)+"/quotation", "task", id, "process", process)
	return call[v1.Quotation](ctx, c, http.MethodGet, path, nil)
}

// ListEndpoints returns the endpoints of the jobs that match pattern, or of all jobs if it is
// empty. If port is not empty, only the port with that name is returned.
func (c *Client) ListEndpoints(ctx context.Context, pattern, port string) ([]v1.Endpoint, error) {
	var list v1.Endpoints
	err := c.Do(ctx, http.MethodGet, withQuery("/v1/endpoints", "job", pattern, "port", port), nil, &list)
	return list.Endpoints, err
}

// ListAllEndpoints is like ListEndpoints, but includes the instances that are not listed.
func (c *Client) ListAllEndpoints(ctx context.Context, pattern, port string) ([]v1.Endpoint, error) {
	var list v1.Endpoints
	err := c.Do(ctx, http.MethodGet, withQuery("/v1/endpoints", "job", pattern, "port", port, "all", "true"), nil, &list)
	return list.Endpoints, err
}
