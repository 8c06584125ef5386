package remote

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/dewarhq/dewar/taskdir"
)

const secretsPath = "/v1/secrets"

// CheckSecrets asks the observer on host which secrets of some tasks are outdated. The result has an element
// for each container. Only ctx limits the duration.
func (c *Client) CheckSecrets(ctx context.Context, host string, containers []taskdir.Container) ([]taskdir.SecretsReport, error) {
	var reports []taskdir.SecretsReport
	if err := c.post(ctx, host, secretsPath, containers, decodeInto(&reports)); err != nil {
		return nil, err
	}
	if len(reports) != len(containers) {
		return nil, fmt.Errorf("the observer returned %d results for %d tasks", len(reports), len(containers))
	}
	return reports, nil
}

// CheckSecrets finds outdated secrets. It returns as soon as ctx is done, although reading files cannot be canceled.
func (l Local) CheckSecrets(ctx context.Context, host string, containers []taskdir.Container) ([]taskdir.SecretsReport, error) {
	done := make(chan []taskdir.SecretsReport, 1)
	go func() { done <- checkSecrets(l.workDir(host), containers) }()
	select {
	case reports := <-done:
		return reports, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func secretsHandler(workDir string) http.Handler {
	return jsonHandler(func(_ context.Context, w http.ResponseWriter, containers []taskdir.Container) error {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(checkSecrets(workDir, containers)) // fails only if the client has disconnected
		return nil
	})
}

func checkSecrets(workDir string, containers []taskdir.Container) []taskdir.SecretsReport {
	reports := make([]taskdir.SecretsReport, len(containers))
	for i, c := range containers {
		var err error
		if reports[i].Outdated, err = findOutdatedSecrets(workDir, c); err != nil {
			reports[i].Error = err.Error()
		}
	}
	return reports
}

func findOutdatedSecrets(workDir string, c taskdir.Container) ([]string, error) {
	dir, err := Query{Agent: c.Agent, Framework: c.Framework, Executor: c.Executor}.containerDir(workDir)
	if err != nil || taskdir.IsNotStarted(dir) {
		return nil, err
	}
	v, err := taskdir.Read(dir)
	if err != nil {
		return nil, err
	}
	byProcess, err := v.CheckSecrets()
	names := slices.Concat(slices.Collect(maps.Values(byProcess))...)
	slices.Sort(names)
	return slices.Compact(names), err
}
