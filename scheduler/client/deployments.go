package client

import (
	"context"
	"encoding/json"
	"net/http"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

type deploymentKey struct{}

// WithDeployment returns a context whose changes to jobs belong to a deployment; see
// [v1.DeploymentHeader]. An empty digest means none.
func WithDeployment(ctx context.Context, digest string) context.Context {
	return context.WithValue(ctx, deploymentKey{}, digest)
}

type pendingJobsKey struct{}

// WithPendingJobs returns a context whose changes record which jobs their deployment has yet to deploy; see
// [v1.PendingJobsHeader].
func WithPendingJobs(ctx context.Context, positions []int) context.Context {
	value, _ := json.Marshal(positions) // integers always have an encoding
	return context.WithValue(ctx, pendingJobsKey{}, string(value))
}

// DeploymentChanges returns the changes of an unfinished deployment.
func (c *Client) DeploymentChanges(ctx context.Context, query v1.DeploymentQuery) (*v1.Deployment, error) {
	return call[v1.Deployment](ctx, c, http.MethodPost, "/v1/deployments/changes", query)
}

// FinishDeployment makes changes final, so that [Client.DeploymentChanges] no longer returns them.
func (c *Client) FinishDeployment(ctx context.Context, request v1.DeploymentFinish) (*v1.Done, error) {
	return call[v1.Done](ctx, c, http.MethodPost, "/v1/deployments/finish", request)
}
