package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/local"
	"github.com/dewarhq/dewar/program"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
)

// recoveryDemo kills an agent, starts an update that fails, makes a service's database fail, and
// checks that the cluster recovers from each.
type recoveryDemo struct {
	*local.Cluster
	client *client.Client
	report func(text string, highlight bool) // prints an event
	show   func(lines []string)              // replaces the checklist
	next   string                            // what to try afterward
}

const (
	demoPause       = 2 * time.Second // lets the user see the state before the next step
	recoveryTimeout = 3 * time.Minute // recovery takes seconds, but longer on a busy host
	pollInterval    = 250 * time.Millisecond
)

// errSkipped means that the cluster has no job for an incident.
var errSkipped = errors.New("skipped: the job files have no service")

// run runs the demo. It returns nil if ctx is canceled.
func (d *recoveryDemo) run(ctx context.Context) error {
	incidents := []struct {
		title string
		run   func(context.Context) (outcome string, err error)
	}{
		{"An agent dies", d.runAgentFailure},
		{"A bad version ships", d.runFailingUpdate},
		{"A database goes down", d.runOutage},
	}
	lines := []string{"Demo: three things go wrong, and the cluster must recover from each by itself."}
	line := func(mark string, i int, outcome string) string {
		return strings.TrimSpace(fmt.Sprintf("[%s] %-20s  %s", mark, incidents[i].title, outcome))
	}
	for i := range incidents {
		lines = append(lines, line(" ", i, ""))
	}
	d.show(slices.Clone(lines))
	tick := func(mark string, i int, outcome string) {
		lines[1+i] = line(mark, i, outcome)
		d.show(slices.Clone(lines))
	}
	if err := d.killOutageJob(ctx); err != nil {
		return err
	}
	recovered := 0
	for i, incident := range incidents {
		if d.await(ctx, func([]v1.JobStatus) bool { return true }) == nil || !pause(ctx) {
			return notRecovered(ctx, "not all jobs started")
		}
		tick(">", i, "")
		switch outcome, err := incident.run(ctx); {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errSkipped):
			tick("-", i, err.Error())
		case err != nil:
			tick("!", i, "did not recover")
			return err
		default:
			tick("x", i, outcome)
			recovered++
		}
	}
	d.show(append(lines, fmt.Sprintf("The cluster recovered from %s without an operator.", text.Count(recovered, "incident")), d.next))
	return nil
}

// runAgentFailure kills the busiest agent, checks that its tasks are rescheduled, and brings it back.
func (d *recoveryDemo) runAgentFailure(ctx context.Context) (string, error) {
	victim, tasks := d.busiestAgent(d.await(ctx, func([]v1.JobStatus) bool { return true }))
	if victim == 0 {
		return "", notRecovered(ctx, "no task is running")
	}
	host := d.Agents()[victim-1].Host
	start := time.Now()
	if err := d.setAgentState("kill-agent", victim, local.Killed); err != nil {
		return "", err
	}
	if d.await(ctx, func(statuses []v1.JobStatus) bool { return len(instancesOn(statuses, host)) == 0 }) == nil {
		return "", notRecovered(ctx, strings.Join(tasks, ", ")+" were not rescheduled")
	}
	outcome := fmt.Sprintf("%s moved from %s in %s", text.Count(len(tasks), "task"), host, format.Duration(time.Since(start)))
	return outcome, d.setAgentState("return-agent", victim, local.Up)
}

// pause waits for demoPause. It returns false if ctx is canceled.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(demoPause):
		return true
	}
}

// setAgentState brings an agent into a state. It is not an error if the user has already done
// so.
func (d *recoveryDemo) setAgentState(verb string, agent int, state string) error {
	_, err := d.Do(fmt.Sprintf("%s %d", verb, agent))
	if d.Agents()[agent-1].State == state {
		return nil
	}
	return err
}

// notRecovered returns the error for a failed demo. It returns nil if ctx is canceled.
func notRecovered(ctx context.Context, reason string) error {
	if ctx.Err() != nil {
		return nil
	}
	return &program.ExitError{Status: program.ExitFailure, Err: errors.New("the cluster did not recover: " + reason)}
}

// await waits until all desired instances are running or have finished, and cond returns true.
// It returns nil on timeout.
func (d *recoveryDemo) await(ctx context.Context, cond func([]v1.JobStatus) bool) []v1.JobStatus {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	for {
		statuses, err := local.FetchJobs(ctx, d.client) // fails while the user restarts the scheduler
		ready := err == nil && len(statuses) > 0
		for i := range statuses {
			ready = ready && jobs.ComputeProgress(&statuses[i], jobs.Up, nil).Done()
		}
		if ready && cond(statuses) {
			return statuses
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pollInterval):
		}
	}
}

// instancesOn returns the names of the instances that run on a host.
func instancesOn(statuses []v1.JobStatus, host string) (names []string) {
	for _, j := range statuses {
		for _, i := range j.Each {
			if i.Task != nil && i.Task.Status == v1.TaskRunning && i.Task.Host == host {
				names = append(names, fmt.Sprintf("%s/%d", j.Key, i.Instance))
			}
		}
	}
	return names
}

// busiestAgent returns the agent with the most running instances; 0 if there are none.
func (d *recoveryDemo) busiestAgent(statuses []v1.JobStatus) (number int, names []string) {
	for _, a := range d.Agents() {
		if instances := instancesOn(statuses, a.Host); len(instances) > len(names) {
			number, names = a.Number, instances
		}
	}
	return number, names
}
