// Package coordinator queries the server named in a job's sla_policy for permission to stop a
// task.
package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/task"
)

// Request asks whether a task may be stopped.
type Request struct {
	Job      *task.Job // its sla_policy names the coordinator
	Instance int
	TaskID   string
	Deadline time.Time // when the task is stopped regardless of the response; zero means never

	// Aurora is the task as Aurora describes it. If it is set, the request and the response follow
	// Aurora's protocol exactly.
	Aurora *wire.ScheduledTask

	Transport http.RoundTripper // default http.DefaultTransport
}

const countdownKey = "forceMaintenanceCountdownMs"

// instanceKey returns CLUSTER/ROLE/ENVIRONMENT/NAME/INSTANCE.
func (r *Request) instanceKey() string { return fmt.Sprintf("%s/%d", r.Job.Key(), r.Instance) }

// body returns the body of the POST. The keys are always Aurora's.
func (r *Request) body() map[string]any {
	if r.Aurora != nil {
		return r.auroraBody()
	}
	body := map[string]any{"taskConfig": r.Job, "task": r.TaskID}
	if !r.Deadline.IsZero() {
		body[countdownKey] = max(0, time.Until(r.Deadline).Milliseconds())
	}
	return body
}

// requestTimeout limits one request to a coordinator.
const requestTimeout = time.Minute

// ErrNotAllowed is wrapped by the error for a host that is not in the allowlist.
var ErrNotAllowed = errors.New("is not listed in the --coordinators")

// Allowed parses the URL of a coordinator. Users choose the URL, so its host must be in hosts.
func Allowed(address string, hosts []string) (*url.URL, error) {
	u, err := url.Parse(address)
	if err != nil { // err quotes the URL with its credentials
		return nil, fmt.Errorf("invalid URL %s", task.Quote(text.RedactWebhooks(address)))
	}
	if !slices.Contains(hosts, u.Host) {
		return nil, fmt.Errorf("%s %w", task.Quote(u.Host), ErrNotAllowed)
	}
	return u, nil
}

// MayStop reports whether the job's coordinator allows the task to stop. Redirects are not
// followed.
func MayStop(ctx context.Context, hosts []string, r Request) (bool, error) {
	u, err := Allowed(r.Job.SLA.Coordinator, hosts)
	if err != nil {
		return false, err
	}
	query := u.Query()
	query.Set("task", r.instanceKey())
	u.RawQuery = query.Encode()
	body, err := json.Marshal(r.body())
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Close = true
	req.GetBody = nil // with it, net/http repeats a request that HTTP/2 rejects, without a pause or a limit
	if u.User != nil {
		password, _ := u.User.Password()
		req.SetBasicAuth(u.User.Username(), password)
	}
	resp, err := cmp.Or(r.Transport, http.DefaultTransport).RoundTrip(req) // an http.Client would make dewar larger
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 == 3 {
		return false, errors.New("redirects are not followed")
	}
	if resp.StatusCode != http.StatusOK {
		return false, fmt.Errorf("unexpected response status %s", resp.Status)
	}
	return r.readPermission(resp.Body)
}

// readPermission reports whether a response allows the task to stop.
func (r *Request) readPermission(body io.Reader) (bool, error) {
	const maxResponseBytes = 64 << 10
	response := io.LimitReader(body, maxResponseBytes)
	if r.Aurora != nil {
		text, err := io.ReadAll(response)
		if err != nil {
			return false, fmt.Errorf("read the response: %w", err)
		}
		response = bytes.NewReader(quoteTokens(text))
	}
	result := map[string]any{}
	if err := json.NewDecoder(response).Decode(&result); err != nil {
		return false, fmt.Errorf("read the response: %w", err)
	}
	value := result[cmp.Or(r.Job.SLA.StatusKey, task.DefaultStatusKey)]
	return value == true || r.Aurora != nil && isAuroraTrue(value), nil
}
