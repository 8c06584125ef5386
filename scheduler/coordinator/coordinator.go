// Package coordinator asks the server that a job's sla_policy names whether a task may end.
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

	"github.com/dewarhq/dewar/task"
)

// question is the body of the POST to a coordinator. The names are Aurora's.
type question struct {
	Job       *task.Job `json:"taskConfig"`
	Task      string    `json:"task"`                        // its id
	Countdown int64     `json:"forceMaintenanceCountdownMs"` // after this time the task is ended whatever the answer is
}

// patience is how long a coordinator may take to answer.
const patience = time.Minute

// ErrNotAllowed is in the error for a host that may not be asked.
var ErrNotAllowed = errors.New("is not among the --coordinators")

// Allowed parses the URL of a coordinator. Users choose it, so it has to be on one of some hosts.
func Allowed(address string, hosts []string) (*url.URL, error) {
	at, err := url.Parse(address)
	if err == nil && !slices.Contains(hosts, at.Host) {
		return nil, fmt.Errorf("%s %w", task.Quote(at.Host), ErrNotAllowed)
	}
	return at, err
}

// MayGo asks about the task with an id, which ends at the deadline anyway. No redirect is followed.
func MayGo(ctx context.Context, hosts []string, job *task.Job, instance int, id string, deadline time.Time) (bool, error) {
	at, err := Allowed(job.SLA.Coordinator, hosts)
	if err != nil {
		return false, err
	}
	query := at.Query()
	query.Set("task", fmt.Sprintf("%s/%d", job.Key(), instance))
	at.RawQuery = query.Encode()
	body, err := json.Marshal(question{job, id, max(0, time.Until(deadline).Milliseconds())})
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, at.String(), bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	if at.User != nil {
		password, _ := at.User.Password()
		r.SetBasicAuth(at.User.Username(), password)
	}
	answer, err := http.DefaultTransport.RoundTrip(r) // an http.Client would make dewar larger
	if err != nil {
		return false, err
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 == 3 {
		return false, errors.New("it redirects")
	}
	if answer.StatusCode != http.StatusOK {
		return false, fmt.Errorf("it has answered %s", answer.Status)
	}
	const most = 64 << 10
	said := map[string]any{}
	if err := json.NewDecoder(io.LimitReader(answer.Body, most)).Decode(&said); err != nil {
		return false, fmt.Errorf("read its answer: %w", err)
	}
	return said[cmp.Or(job.SLA.StatusKey, task.DefaultStatusKey)] == true, nil
}
