package remote

import (
	"context"
	"encoding/json"
	"net/http"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/why"
)

const whyPath = "/v1/why"

// whyResponse is the response from whyPath.
type whyResponse struct {
	Explanation string      `json:"explanation"`
	Repeats     []v1.Repeat `json:"repeats,omitempty"`
	Operational bool        `json:"operational"`
}

func (r whyResponse) report() v1.Inspection {
	return v1.Inspection{Explanation: r.Explanation, Repeats: r.Repeats}
}

// ExplainTask returns what "dewar why" prints on host for the latest container of an executor, with its repeats,
// and why.Explanation.Operational. The explanation is empty if the executor has not created its task.
// It can describe any process or file of the host. Only ctx limits the duration.
func (c *Client) ExplainTask(ctx context.Context, host string, container taskdir.Container) (report v1.Inspection, operational bool, err error) {
	var response whyResponse
	err = c.post(ctx, host, whyPath, container, decodeInto(&response))
	return response.report(), response.Operational, err
}

// ExplainTask explains a task. It returns as soon as ctx is done.
func (l Local) ExplainTask(ctx context.Context, host string, container taskdir.Container) (report v1.Inspection, operational bool, err error) {
	response, err := readUntilDone(ctx, func() (whyResponse, error) { return explainTask(l.workDir(host), container) })
	return response.report(), response.Operational, err
}

// readUntilDone returns the result of read, or an error as soon as ctx is done. Reading files cannot be canceled.
func readUntilDone[T any](ctx context.Context, read func() (T, error)) (T, error) {
	var result, zero T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return zero, context.Cause(ctx)
	}
}

func whyHandler(workDir string) http.Handler {
	return jsonHandler(func(_ context.Context, w http.ResponseWriter, c taskdir.Container) error {
		response, err := explainTask(workDir, c)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(response) // fails only if the client has disconnected
		}
		return err
	})
}

func explainTask(workDir string, c taskdir.Container) (whyResponse, error) {
	v, err := readStartedTask(workDir, c)
	if v == nil {
		return whyResponse{}, err
	}
	e := why.ExplainForCluster(v)
	return whyResponse{Explanation: e.String(), Repeats: e.Repeats(), Operational: e.Operational}, nil
}

// readStartedTask returns nil without an error if the executor has not created its task. The executor reports why.
func readStartedTask(workDir string, c taskdir.Container) (*taskdir.View, error) {
	dir, err := Query{Agent: c.Agent, Framework: c.Framework, Executor: c.Executor}.containerDir(workDir)
	if err != nil || taskdir.IsNotStarted(dir) {
		return nil, err
	}
	return taskdir.Read(dir)
}
