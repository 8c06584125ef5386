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

// Explanation is the response from whyPath.
type Explanation struct {
	Text        string      `json:"explanation"` // what "dewar why" prints; empty if the executor has not created its task
	Operational bool        `json:"operational"` // false if the host finds a problem
	Repeats     []v1.Repeat `json:"repeats,omitempty"`
}

// ExplainTask explains the latest container of an executor on host. The explanation can describe any process
// or file of the host. Only ctx limits the duration.
func (c *Client) ExplainTask(ctx context.Context, host string, container taskdir.Container) (Explanation, error) {
	var response Explanation
	err := c.post(ctx, host, whyPath, container, decodeInto(&response))
	return response, err
}

// ExplainTask explains a task. It returns as soon as ctx is done.
func (l Local) ExplainTask(ctx context.Context, host string, container taskdir.Container) (Explanation, error) {
	return readUntilDone(ctx, func() (Explanation, error) { return explainTask(l.workDir(host), container) })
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

func explainTask(workDir string, c taskdir.Container) (Explanation, error) {
	v, err := readStartedTask(workDir, c)
	if v == nil {
		return Explanation{}, err
	}
	e := why.ExplainForCluster(v)
	return Explanation{Text: e.String(), Operational: e.Operational, Repeats: e.Repeats()}, nil
}

// readStartedTask returns nil without an error if the executor has not created its task. The executor reports why.
func readStartedTask(workDir string, c taskdir.Container) (*taskdir.View, error) {
	dir, err := Query{Agent: c.Agent, Framework: c.Framework, Executor: c.Executor}.containerDir(workDir)
	if err != nil || taskdir.IsNotStarted(dir) {
		return nil, err
	}
	return taskdir.Read(dir)
}
