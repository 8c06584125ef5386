package thrift

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/cron"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

// jobView is a job with the instances that should be running, the only ones that exist in
// Aurora's model.
type jobView struct {
	*fsm.Job             // nil if the job does not exist
	running  map[int]int // the revision of each instance
}

func (c *call) viewJob(key wire.JobKey) (v jobView) {
	c.reader.View(func(s *fsm.State) { v = newJobView(s, s.Jobs[coreKey(key)]) })
	return v
}

func newJobView(s *fsm.State, j *fsm.Job) jobView {
	v := jobView{j, map[int]int{}}
	for i := 0; j != nil && i < j.Size; i++ {
		if inst := s.Instances[fsm.Slot{Job: j.Key, Instance: i}]; inst.Wanted == fsm.Runs {
			v.running[i] = cmp.Or(inst.Revision, j.Revision)
		}
	}
	return v
}

func (v jobView) isCron() bool { return v.Job != nil && v.Scheduled() }

func (v jobView) checkNotUpdating() error {
	if v.Job != nil && v.Update != nil {
		return codedError{codeJobUpdating, fmt.Errorf("job %s is being updated; wait for the update to finish, or abort it", v.Key)}
	}
	return nil
}

type jobSummary struct {
	Job     wire.JobConfiguration `thrift:"1"`
	Stats   jobStats              `thrift:"2"`
	NextRun int64                 `thrift:"3,optional"`
}

type jobStats struct {
	Active   int `thrift:"1"`
	Finished int `thrift:"2"`
	Failed   int `thrift:"3"`
	Pending  int `thrift:"4"`
}

func statsOf(tasks []*fsm.Task) (s jobStats) {
	for _, t := range tasks {
		switch t.Status {
		case fsm.TaskPending, fsm.TaskThrottled:
			s.Pending++
		case fsm.TaskFinished, fsm.TaskKilled:
			s.Finished++
		case fsm.TaskFailed, fsm.TaskLost:
			s.Failed++
		default:
			s.Active++
		}
	}
	return s
}

// jobSummaries returns the jobs of a role, or of all roles, sorted by key.
func (c *call) jobSummaries(role string) (summaries []jobSummary) {
	stats := map[*fsm.Job]jobStats{}
	c.reader.View(func(s *fsm.State) {
		for key, j := range s.Jobs {
			if matches(role, wireKey(key).Role) {
				stats[j] = statsOf(s.TasksOf(key))
			}
		}
	})
	for _, j := range slices.SortedFunc(maps.Keys(stats), func(a, b *fsm.Job) int { return cmp.Compare(a.Key, b.Key) }) {
		t, job := c.taskConfig(j.Configs[j.Revision]), &j.Configs[j.Revision].Job
		summary := jobSummary{Stats: stats[j], Job: wire.JobConfiguration{Key: t.Job, Owner: t.Owner, TaskConfig: t, InstanceCount: stats[j].Active + stats[j].Pending}}
		if j.Scheduled() {
			summary.Job.CronSchedule, summary.Job.CronCollisionPolicy, summary.Job.InstanceCount = job.CronSchedule, collisionPolicy(job), job.Instances
			if schedule, err := cron.Parse(job.CronSchedule, job.CronTimezone); err == nil && j.Cron.Suspended == "" {
				summary.NextRun = max(0, query.NextRun(j.Cron, schedule, time.Now()).UnixMilli())
			}
		}
		summaries = append(summaries, summary)
	}
	return summaries
}

func (c *call) getJobSummary(role field1[string], out *result) error {
	out.JobSummaries = &setOf[jobSummary]{c.jobSummaries(role.Value)}
	return nil
}

func (c *call) getJobs(role field1[string], out *result) error {
	out.Jobs = &setOf[wire.JobConfiguration]{}
	for _, s := range c.jobSummaries(role.Value) {
		if s.Job.InstanceCount > 0 {
			out.Jobs.Items = append(out.Jobs.Items, s.Job)
		}
	}
	return nil
}

type roleSummary struct {
	Role     string `thrift:"1"`
	Jobs     int    `thrift:"2"`
	CronJobs int    `thrift:"3"`
}

func (c *call) getRoleSummary(_ struct{}, out *result) error {
	roles := map[string]roleSummary{}
	c.reader.View(func(s *fsm.State) {
		for key, j := range s.Jobs {
			role := wireKey(key).Role
			summary := roleSummary{role, roles[role].Jobs + 1, roles[role].CronJobs}
			if j.Scheduled() {
				summary.CronJobs++
			}
			roles[role] = summary
		}
	})
	out.Roles = &setOf[roleSummary]{slices.Collect(maps.Values(roles))}
	return nil
}

type configSummary struct {
	Key    wire.JobKey   `thrift:"1"`
	Groups []configGroup `thrift:"2,set"`
}

func (c *call) getConfigSummary(job field1[wire.JobKey], out *result) error {
	configs := map[int]*fsm.Config{}
	for _, t := range c.findTasks(taskQuery{Jobs: []wire.JobKey{job.Value}}) {
		if t.Status.Active() {
			configs[t.Instance] = t.config
		}
	}
	out.Configs = &field1[configSummary]{configSummary{job.Value, c.groupByConfig(configs)}}
	return nil
}

func (c *call) populateJobConfig(in field1[wire.JobConfiguration], out *result) error {
	config, err := c.importJob(in.Value)
	if err == nil {
		out.Populated = &field2[wire.TaskConfig]{c.taskConfig(config)}
	}
	return err
}

type tiersResult struct {
	Default string `thrift:"1"`
	Tiers   []tier `thrift:"2,set"`
}

type tier struct {
	Name     string            `thrift:"1"`
	Settings map[string]string `thrift:"2"`
}

func (c *call) getTierConfigs(_ struct{}, out *result) error {
	out.Tiers = &tiersResult{"preemptible", []tier{
		{"preemptible", map[string]string{"preemptible": "true", "revocable": "false"}},
		{"preferred", map[string]string{"preemptible": "false", "revocable": "false"}},
	}}
	return nil
}
