package move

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

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/task"
)

// Source is Aurora's scheduler. Any of its nodes will do.
type Source struct {
	URL   *url.URL
	Login string // USER:PASSWORD; empty: none
}

type object = map[string]any

// response has what is used of Aurora's answers, under the names of its api.thrift.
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
		ConfigSummaryResult       struct{ Summary struct{ Groups []group } }
		GetJobUpdateDetailsResult struct{ DetailsList []struct{ Update update } }
	}
}

// errRefused says that Aurora has certainly changed nothing.
var errRefused = errors.New("it refuses")

const (
	patience   = time.Minute // for one answer, and for the election of a leader
	mostAnswer = 1 << 30
)

// call makes one call. It is repeated while Aurora says that it has no leader.
func (s *Source) call(ctx context.Context, method string, parameters object) (*response, error) {
	body, err := json.Marshal(parameters)
	if err != nil {
		return nil, err
	}
	var r response
	began := time.Now()
	err = await(ctx, func() (bool, error) {
		r = response{}
		status, err := s.post(ctx, s.URL.JoinPath("apibeta", method), body, &r)
		if (status == http.StatusServiceUnavailable || r.ResponseCode == "ERROR_TRANSIENT") && time.Since(began) < patience {
			return false, nil
		}
		return true, err
	})
	if err == nil && r.ResponseCode != "OK" {
		said := r.ResponseCode
		for _, d := range r.Details {
			said += ": " + d.Message
		}
		if err = fmt.Errorf("%w with %s", errRefused, said); strings.HasPrefix(said, "ERROR") {
			err = fmt.Errorf("it has failed with %s", said)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("call %s of Aurora at %s: %w", method, s.URL.Host, err)
	}
	return &r, nil
}

// post sends a request, and follows Aurora's nodes to their leader.
func (s *Source) post(ctx context.Context, to *url.URL, body []byte, answer *response) (status int, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for range 5 {
		request, err := http.NewRequestWithContext(ctx, "POST", to.String(), bytes.NewReader(body))
		if err != nil {
			return 0, err
		}
		request.Header.Set("Content-Type", "application/json")
		request.Close = true // a POST on a connection that has just timed out would fail
		if user, password, found := strings.Cut(s.Login, ":"); found {
			request.SetBasicAuth(user, password)
		}
		reply, err := http.DefaultTransport.RoundTrip(request) // an http.Client would follow without the password
		if err != nil {
			return 0, err
		}
		err = json.NewDecoder(io.LimitReader(reply.Body, mostAnswer)).Decode(answer)
		reply.Body.Close()
		next, nowhere := reply.Location()
		switch status = reply.StatusCode; {
		case status == http.StatusTemporaryRedirect && nowhere == nil && (next.Scheme == "https" || to.Scheme == "http"):
			to = next
		case status == http.StatusUnauthorized || status == http.StatusForbidden:
			return status, fmt.Errorf("%w with %s: write USER:PASSWORD into a file, for --login-file", errRefused, reply.Status)
		case answer.ResponseCode == "":
			return status, fmt.Errorf("the answer (%s) is none of Aurora's: --from is the address of its scheduler, without /api", reply.Status)
		default:
			return status, err
		}
	}
	return 0, errors.New("its nodes send us from one to the other")
}

// await calls done at growing intervals until it returns true or an error.
func await(ctx context.Context, done func() (bool, error)) error {
	for pause := 50 * time.Millisecond; ; pause = min(pause*3/2, 3*time.Second) {
		if is, err := done(); is || err != nil {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func keyOf(k wire.JobKey) object {
	return object{"role": k.Role, "environment": k.Environment, "name": k.Name}
}

// Quota returns what the preferred jobs of a role may take.
func (s *Source) Quota(ctx context.Context, role string) (task.Resources, error) {
	r, err := s.call(ctx, "getQuota", object{"ownerRole": role})
	if err != nil {
		return task.Resources{}, err
	}
	return r.Result.GetQuotaResult.Quota.Resources.Sum(), nil
}

// active returns the tasks of a job that have not ended, by instance.
func (s *Source) active(ctx context.Context, key wire.JobKey) (map[int]life, error) {
	r, err := s.call(ctx, "getTasksWithoutConfigs", object{"query": object{"jobKeys": []object{keyOf(key)}}})
	if err != nil {
		return nil, err
	}
	if r.Result.ScheduleStatusResult == nil {
		return nil, errors.New("ask Aurora for its tasks: the answer has no list of them")
	}
	tasks := map[int]life{}
	for _, t := range r.Result.ScheduleStatusResult.Tasks {
		l := life{id: t.AssignedTask.TaskID, status: t.Status.String()}
		if n := len(t.TaskEvents); n > 0 {
			l.since = time.UnixMilli(t.TaskEvents[n-1].Timestamp)
		}
		if !l.ended() {
			tasks[t.AssignedTask.InstanceID] = l
		}
	}
	return tasks, nil
}
