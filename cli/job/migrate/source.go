package migrate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// Source is a client of Aurora's scheduler. URL may name any of its nodes.
type Source struct {
	URL   *url.URL
	Login string // USER:PASSWORD; empty: none
}

type object = map[string]any

// response holds the parts of Aurora's responses that are used, under their names in
// api.thrift.
type response struct {
	ResponseCode string
	ServerInfo   struct{ ClusterName string }
	Details      []struct{ Message string }
	Result       struct {
		GetJobsResult        struct{ Configs []wire.JobConfiguration }
		ScheduleStatusResult *struct{ Tasks []wire.ScheduledTask }
		GetQuotaResult       struct {
			Quota struct{ Resources wire.Resources }
		}
		ConfigSummaryResult struct {
			Summary struct{ Groups []configGroup }
		}
		GetJobUpdateDetailsResult struct{ DetailsList []struct{ Update update } }
	}
}

// errRejected means that Aurora rejected a request and made no change.
var errRejected = errors.New("request rejected")

const (
	requestTimeout  = time.Minute // for one response, and for a leader election
	maxResponseSize = 1 << 30
)

// call invokes an API method. It retries while Aurora reports that it has no leader.
func (s *Source) call(ctx context.Context, method string, parameters object) (*response, error) {
	body, err := json.Marshal(parameters)
	if err != nil {
		return nil, err
	}
	var r response
	start := time.Now()
	err = poll(ctx, func() (bool, error) {
		r = response{}
		status, err := s.post(ctx, s.URL.JoinPath("apibeta", method), body, &r)
		if (status == http.StatusServiceUnavailable || r.ResponseCode == "ERROR_TRANSIENT") && time.Since(start) < requestTimeout {
			return false, nil
		}
		return true, err
	})
	if err == nil && r.ResponseCode != "OK" {
		message := r.ResponseCode
		for _, d := range r.Details {
			message += ": " + d.Message
		}
		err = fmt.Errorf("%w with %s", errRejected, message)
		if strings.HasPrefix(message, "ERROR") {
			err = fmt.Errorf("request failed with %s", message)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("call %s on Aurora at %s: %w", method, s.URL.Host, err)
	}
	return &r, nil
}

// post sends a request and follows redirects to Aurora's leader.
func (s *Source) post(ctx context.Context, to *url.URL, body []byte, result *response) (status int, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for range 5 {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(body))
		if err != nil {
			return 0, err
		}
		request.Header.Set("Content-Type", "application/json")
		request.Close = true // a POST on a connection that has just timed out would fail
		// With GetBody, net/http repeats a request that HTTP/2 rejects, without a pause or a limit.
		request.GetBody = nil
		if user, password, found := strings.Cut(s.Login, ":"); found {
			request.SetBasicAuth(user, password)
		}
		resp, err := http.DefaultTransport.RoundTrip(request) // an http.Client would follow without the password
		if err != nil {
			return 0, err
		}
		err = json.NewDecoder(io.LimitReader(resp.Body, maxResponseSize)).Decode(result)
		resp.Body.Close()
		next, locationErr := resp.Location()
		switch status = resp.StatusCode; {
		case status == http.StatusTemporaryRedirect && locationErr == nil && (next.Scheme == "https" || to.Scheme == "http"):
			to = next
		case status == http.StatusUnauthorized || status == http.StatusForbidden:
			return status, fmt.Errorf("%w with %s; put USER:PASSWORD in a file and pass it with --login-file", errRejected, resp.Status)
		case result.ResponseCode == "":
			return status, fmt.Errorf("response (%s) is not from Aurora; --from must be the URL of its scheduler, without /api", resp.Status)
		default:
			return status, err
		}
	}
	return 0, errors.New("too many redirects between Aurora nodes")
}

// poll calls done at growing intervals until it returns true or an error.
func poll(ctx context.Context, done func() (bool, error)) error {
	for delay := 50 * time.Millisecond; ; delay = min(delay*3/2, 3*time.Second) {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func keyOf(k wire.JobKey) object {
	return object{"role": k.Role, "environment": k.Environment, "name": k.Name}
}

// Quota returns the quota for a role's preferred jobs.
func (s *Source) Quota(ctx context.Context, role string) (task.Resources, error) {
	r, err := s.call(ctx, "getQuota", object{"ownerRole": role})
	if err != nil {
		return task.Resources{}, err
	}
	return r.Result.GetQuotaResult.Quota.Resources.Sum(), nil
}

// activeTasks returns a job's non-terminal tasks by instance.
func (s *Source) activeTasks(ctx context.Context, key wire.JobKey) (map[int]taskState, error) {
	r, err := s.call(ctx, "getTasksWithoutConfigs", object{"query": object{"jobKeys": []object{keyOf(key)}}})
	if err != nil {
		return nil, err
	}
	if r.Result.ScheduleStatusResult == nil {
		return nil, errors.New("list tasks in Aurora: the response has no task list")
	}
	tasks := map[int]taskState{}
	for _, t := range r.Result.ScheduleStatusResult.Tasks {
		state := taskState{id: t.AssignedTask.TaskID, status: t.Status.String(), scheduled: &t}
		if n := len(t.TaskEvents); n > 0 {
			state.since = time.UnixMilli(t.TaskEvents[n-1].Timestamp)
		}
		if !v1.IsTerminal(state.status) {
			tasks[t.AssignedTask.InstanceID] = state
		}
	}
	return tasks, nil
}
