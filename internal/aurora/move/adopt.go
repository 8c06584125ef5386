package move

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/cron"
	"github.com/dewarhq/dewar/task"
)

// Mover moves jobs.
type Mover struct {
	From         *Source
	To           *client.Client
	AtOnce       int      // so many instances of a job may run in both places
	Coordinators []string // the hosts that an sla_policy may name
	Note         func(format string, args ...any)
}

// Stuck is an error that is due to the job, and not to one of the schedulers.
type Stuck string

func (s Stuck) Error() string { return string(s) }

func stuck(format string, args ...any) error { return Stuck(fmt.Sprintf(format, args...)) }

// move is the move of one job.
type move struct {
	*Mover
	key  wire.JobKey
	job  task.Job
	said string
}

// Adopt creates a service or a scheduled job here, as ours says, and ends it in Aurora.
func (m *Mover) Adopt(ctx context.Context, theirs *Job, ours *task.Job) error {
	one := &move{Mover: m, key: theirs.Key, job: *ours}
	switch {
	case theirs.Unsettled != "":
		return Stuck(theirs.Unsettled)
	case ours.Instances != theirs.InstanceCount || ours.Everywhere || ours.Service != theirs.TaskConfig.IsService || (ours.CronSchedule == "") != (theirs.CronSchedule == ""):
		return stuck("its file has other instances, or another kind of job, than Aurora: change that after the move")
	case ours.CronSchedule != "":
		return one.schedule(ctx)
	}
	return one.service(ctx)
}

// AdoptQuota gives a role its quota, unless it has one here.
func (m *Mover) AdoptQuota(ctx context.Context, role string, q task.Resources) error {
	var all v1.Quotas
	if err := m.To.Do(ctx, "GET", "/v1/quotas", nil, &all); err != nil {
		return err
	}
	var own, usual string
	for _, each := range all.Quotas {
		if text, _ := json.Marshal(each.Limits); each.Role == role { // numbers cannot fail
			own = string(text)
		} else if each.Role == "*" {
			usual = string(text)
		}
	}
	if own != "" && own != "{}" && own != usual {
		return nil
	}
	limits := v1.Resources{CPU: &q.CPU, RAM: (*int64)(&q.RAM), Disk: (*int64)(&q.Disk)}
	if q.GPU > 0 {
		limits.GPU = &q.GPU
	}
	return m.To.Do(ctx, "PUT", "/v1/quotas/"+url.PathEscape(role), limits, nil)
}

// say prints the progress, if it is news.
func (m *move) say(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != m.said {
		m.said = text
		m.Note("job %s: %s", m.key, text)
	}
}

func (m *move) post(ctx context.Context, path string, body, answer any) error {
	return m.To.Do(ctx, "POST", client.At(m.key.String())+path, body, answer)
}

// get leaves the answer as it is if there is no such job here.
func (m *move) get(ctx context.Context, path string, answer any) error {
	err := m.To.Do(ctx, "GET", client.At(m.key.String())+path, nil, answer)
	if refused, ok := errors.AsType[*client.Refused](err); ok && refused.Code == http.StatusNotFound {
		return nil
	}
	return err
}

// file returns the job with a number of instances, as the scheduler takes it.
func (m *move) file(instances int) object {
	j := m.job
	j.Instances = instances
	return object{"jobs": []*task.Job{&j}}
}

// same returns an error unless the job that is here already is this one.
func (m *move) same(ctx context.Context, instances int) error {
	var diff v1.Diff
	if err := m.post(ctx, "/diff", m.file(instances), &diff); err != nil || len(diff.Lines) == 0 {
		return err
	}
	return stuck("it is here already, but not as its file says (%s): change the file, or use dewar job update", strings.Join(diff.Lines, "; "))
}

// margin is how far from a time that is due a schedule changes its scheduler.
const margin = 10 * time.Second

// schedule moves a schedule between two runs, so that none is left out or doubled.
func (m *move) schedule(ctx context.Context) error {
	var here v1.Cron
	if err := m.get(ctx, "/cron", &here); err != nil {
		return err
	}
	fresh := here.Schedule == "" || here.Held == "killed"
	var err error
	if !fresh {
		err = m.same(ctx, m.job.Instances)
	} else if err = m.awaitRest(ctx); err == nil {
		ctx = context.WithoutCancel(ctx) // the two steps belong together
		err = m.To.Do(ctx, "POST", "/v1/jobs", m.file(m.job.Instances), nil)
	}
	if err != nil {
		return err
	}
	switch _, err = m.From.call(ctx, "descheduleCronJob", object{"job": keyOf(m.key)}); {
	case errors.Is(err, errRefused) && fresh:
		return errors.Join(err, m.post(ctx, "/kill", v1.Kill{Reason: "Aurora keeps it"}, nil))
	case err != nil:
		return fmt.Errorf("%w; it may be scheduled in both places: repeat this command before it is due", err)
	}
	return nil
}

func (m *move) awaitRest(ctx context.Context) error {
	times, err := cron.Parse(m.job.CronSchedule, m.job.CronTimezone)
	if err != nil {
		return err
	}
	return await(ctx, func() (bool, error) {
		there, err := m.From.active(ctx, m.key)
		if now := time.Now(); err != nil || len(there) == 0 && times.Last(now.Add(-margin), now.Add(margin)).IsZero() {
			return true, err
		}
		m.say("waits until Aurora is between two runs")
		return false, nil
	})
}
