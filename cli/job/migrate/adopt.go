package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cron"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// Migrator migrates jobs from Aurora to Dewar.
type Migrator struct {
	From         *Source
	To           *client.Client
	MaxOverlap   int      // maximum number of a job's instances that run under both schedulers
	Coordinators []string // the hosts that an sla_policy may name
	Logf         func(format string, args ...any)
}

// BlockedError is a failure caused by the job rather than by one of the schedulers.
type BlockedError string

func (e BlockedError) Error() string { return string(e) }

func blockedf(format string, args ...any) error { return BlockedError(fmt.Sprintf(format, args...)) }

// migration is the state of one job's migration.
type migration struct {
	*Migrator
	key         wire.JobKey
	job         task.Job
	lastMessage string
}

// Adopt creates a service or cron job in Dewar according to spec, and removes the source job
// from Aurora.
func (m *Migrator) Adopt(ctx context.Context, source *Job, spec *task.Job) error {
	mig := &migration{Migrator: m, key: source.Key, job: *spec}
	switch {
	case source.Blocker != "":
		return BlockedError(source.Blocker)
	case spec.Instances != source.InstanceCount || spec.Everywhere || spec.Service != source.TaskConfig.IsService || (spec.CronSchedule == "") != (source.CronSchedule == ""):
		return blockedf("the file differs from Aurora in the number of instances or the kind of job; make that change after the migration")
	case spec.CronSchedule != "":
		return mig.moveCronJob(ctx)
	}
	return mig.moveService(ctx)
}

// AdoptQuota sets a role's quota in Dewar, unless the role already has one.
func (m *Migrator) AdoptQuota(ctx context.Context, role string, q task.Resources) error {
	quotas, err := m.To.ListQuotas(ctx, "")
	if err != nil {
		return err
	}
	var own, defaults string
	for _, quota := range quotas {
		encoded, _ := json.Marshal(quota.Limits) // encoding numbers cannot fail
		switch quota.Role {
		case role:
			own = string(encoded)
		case "*":
			defaults = string(encoded)
		}
	}
	if own != "" && own != "{}" && own != defaults {
		return nil
	}
	limits := v1.Resources{CPU: &q.CPU, RAM: (*int64)(&q.RAM), Disk: (*int64)(&q.Disk)}
	if q.GPU > 0 {
		limits.GPU = &q.GPU
	}
	_, err = m.To.SetQuota(ctx, role, limits)
	return err
}

// reportProgress logs a message unless it repeats the previous one.
func (m *migration) reportProgress(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != m.lastMessage {
		m.lastMessage = text
		m.Logf("job %s: %s", m.key, text)
	}
}

// spec returns the job with the given number of instances.
func (m *migration) spec(instances int) *task.Job {
	job := m.job
	job.Instances = instances
	return &job
}

// checkUnchanged returns an error if the job that already exists in Dewar differs from this
// one.
func (m *migration) checkUnchanged(ctx context.Context, instances int) error {
	diff, err := m.To.DiffJob(ctx, m.spec(instances))
	if err != nil || len(diff.Lines) == 0 {
		return err
	}
	return blockedf(`the job already exists in Dewar and differs from its file (%s); edit the file or run "dewar job update"`, strings.Join(diff.Lines, "; "))
}

// cronMargin is the minimum distance from a scheduled run at which a cron job is handed over.
const cronMargin = 10 * time.Second

// moveCronJob hands over a cron job between two runs, so that no run is skipped or duplicated.
func (m *migration) moveCronJob(ctx context.Context) error {
	existing, err := m.To.CronStatus(ctx, m.key.String(), client.DefaultCronTimes)
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	isNew := existing == nil || existing.Schedule == "" || existing.Held == v1.CronKilled
	if isNew {
		if err := m.awaitIdle(ctx); err != nil {
			return err
		}
		ctx = context.WithoutCancel(ctx) // do not stop between creating and descheduling
		_, err = m.To.CreateJob(ctx, &m.job)
	} else {
		err = m.checkUnchanged(ctx, m.job.Instances)
	}
	if err != nil {
		return err
	}
	_, err = m.From.call(ctx, "descheduleCronJob", object{"job": keyOf(m.key)})
	switch {
	case errors.Is(err, errRejected) && isNew:
		_, killErr := m.To.KillJob(ctx, m.key.String(), v1.Kill{Reason: "the job stays in Aurora"})
		if killErr == nil && existing == nil { // a stopped job would stay
			_, killErr = m.To.RemoveJob(ctx, m.key.String(), "the job stays in Aurora")
		}
		return errors.Join(err, killErr)
	case err != nil:
		return fmt.Errorf("%w; the job may now be scheduled in both Aurora and Dewar, so run this command again before its next run", err)
	}
	return nil
}

func (m *migration) awaitIdle(ctx context.Context) error {
	schedule, err := cron.Parse(m.job.CronSchedule, m.job.CronTimezone)
	if err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		active, err := m.From.activeTasks(ctx, m.key)
		if now := time.Now(); err != nil || len(active) == 0 && schedule.Last(now.Add(-cronMargin), now.Add(cronMargin)).IsZero() {
			return true, err
		}
		m.reportProgress("waiting until Aurora is between two runs")
		return false, nil
	})
}
