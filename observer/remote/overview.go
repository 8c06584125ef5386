package remote

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

const overviewPath = "/v1/overview"

// ReadOverview returns the processes and checks of the latest container of an executor on host. Only
// ctx limits the duration.
func (c *Client) ReadOverview(ctx context.Context, host string, container taskdir.Container) (taskview.Overview, error) {
	var overview taskview.Overview
	err := c.post(ctx, host, overviewPath, container, decodeInto(&overview))
	return overview, err
}

// ReadOverview returns the processes and checks of a task. It cannot be canceled.
func (l Local) ReadOverview(_ context.Context, host string, container taskdir.Container) (taskview.Overview, error) {
	return readOverview(l.workDir(host), container)
}

func overviewHandler(workDir string) http.Handler {
	return jsonHandler(func(_ context.Context, w http.ResponseWriter, c taskdir.Container) error {
		overview, err := readOverview(workDir, c)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(overview) // fails only if the client has disconnected
		}
		return err
	})
}

func readOverview(workDir string, c taskdir.Container) (taskview.Overview, error) {
	dir, err := Query{Agent: c.Agent, Framework: c.Framework, Executor: c.Executor}.containerDir(workDir)
	if err != nil {
		return taskview.Overview{}, err
	}
	v, err := taskdir.Read(dir)
	switch {
	case err != nil:
		return taskview.Overview{}, err
	case v.Quarantine != nil:
		return taskview.Overview{}, v.Quarantine
	case v.Stale(): // the journal would show processes as running that are not
		return taskview.Overview{}, errors.New("the task has no supervisor, so the state of its processes is unknown")
	}
	now := taskdir.Now()
	return taskview.NewStatus(v, time.Unix(0, now.Wall)).Overview(now), nil
}
