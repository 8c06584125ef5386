package aurora

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// A job that has not come from a client of Aurora's is its own executor's data, with one of
// these in the field dewar.
const (
	whole          = "job"
	withoutSecrets = "job without secrets"
)

// taskConfig returns a configuration as its client has sent it, with defaults. It is empty
// for one that is forgotten.
func (c *call) taskConfig(config *core.Config) wire.TaskConfig {
	t, known := c.configs[config]
	if known || config == nil {
		return t
	}
	job, hidden := c.visible(config)
	if config.Origin == nil || codec.Unmarshal(config.Origin.Sent, &t) != nil {
		t = describe(&job, config.Ports)
	}
	if hidden {
		t.ExecutorConfig.Data = ownData(job, withoutSecrets)
	}
	t.Job, t.Owner.User = jobKey(core.KeyOf(&job)), cmp.Or(t.Owner.User, config.By, job.Role)
	t.Tier, t.Production = string(cmp.Or(job.Tier, "preemptible")), job.Tier == task.Preferred
	t.Container = cmp.Or(t.Container, wire.Container{Mesos: &wire.MesosContainer{}})
	c.configs[config] = t
	return t
}

// visible returns what the client may see of a job, and whether that is less.
func (c *call) visible(config *core.Config) (job task.Job, hidden bool) {
	job = config.Job
	c.who.HideSecrets(&job)
	return job, !reflect.DeepEqual(job, config.Job)
}

func ownData(j task.Job, form string) string {
	j.Instances, j.Update = 0, nil
	data, _ := json.Marshal(struct { // it has been JSON, in the log
		Dewar string `json:"dewar"`
		task.Job
	}{form, j})
	return string(data)
}

// describe returns a job of ours in Aurora's words.
func describe(j *task.Job, ports []string) wire.TaskConfig {
	t := wire.TaskConfig{
		IsService: j.Service, Priority: j.Priority, MaxTaskFailures: j.MaxTaskFailures, ContactEmail: j.Contact,
		Resources:       resourcesOf(j.Task.Limits()),
		ExecutorConfig:  wire.ExecutorConfig{Name: wire.Thermos, Data: ownData(*j, whole)},
		PartitionPolicy: &wire.PartitionPolicy{Reschedule: j.PartitionPolicy.Reschedule, DelaySecs: seconds(j.PartitionPolicy.Delay)},
	}
	for _, port := range ports {
		t.Resources = append(t.Resources, wire.Resource{NamedPort: port})
	}
	for _, name := range slices.Sorted(maps.Keys(j.Constraints)) {
		one := wire.Constraint{Name: name}
		if d, _ := task.ParseDemand(j.Constraints[name]); d.Limit > 0 { // the job is valid
			one.Constraint.Limit = &wire.LimitConstraint{Limit: d.Limit}
		} else {
			one.Constraint.Value = &wire.ValueConstraint{Negated: d.Not, Values: d.Values}
		}
		t.Constraints = append(t.Constraints, one)
	}
	switch p, to := j.SLA, &t.SLAPolicy; {
	case p == nil:
	case p.Count > 0:
		to.CountSLAPolicy.Count, to.CountSLAPolicy.DurationSecs = int64(p.Count), seconds(p.Duration)
	case p.Percentage > 0:
		to.PercentageSLAPolicy.Percentage, to.PercentageSLAPolicy.DurationSecs = p.Percentage, seconds(p.Duration)
	default:
		to.CoordinatorSLAPolicy.CoordinatorURL, to.CoordinatorSLAPolicy.StatusKey = p.Coordinator, p.StatusKey
	}
	return t
}

func resourcesOf(r task.Resources) wire.Resources {
	all := wire.Resources{{NumCPUs: &r.CPU}, {RAMMB: new(megabytes(r.RAM))}, {DiskMB: new(megabytes(r.Disk))}}
	if r.GPU > 0 {
		all = append(all, wire.Resource{NumGPUs: new(int64(r.GPU))})
	}
	return all
}

func megabytes(s task.Size) int64   { return (int64(s)-1)>>20 + 1 }
func seconds(d task.Duration) int64 { return int64(time.Duration(d).Seconds()) }

// collisionOf returns CANCEL_NEW for queue, too.
func collisionOf(j *task.Job) wire.Collision {
	if j.CronCollision == "" || j.CronCollision == task.CollisionKill {
		return 0
	}
	return 1
}

func jobKey(key core.Key) (k wire.JobKey) {
	k.Role, k.Environment, k.Name = key.Parts()
	return k
}

// span is the instances from First to Last, with both.
type span struct {
	First int `thrift:"1"`
	Last  int `thrift:"2"`
}

func spansOf(instances []int) (spans []span) {
	for _, i := range slices.Sorted(slices.Values(instances)) {
		if n := len(spans); n > 0 && spans[n-1].Last >= i-1 {
			spans[n-1].Last = i
		} else {
			spans = append(spans, span{i, i})
		}
	}
	return spans
}

type configGroup struct {
	Config    wire.TaskConfig `thrift:"1"`
	Instances []span          `thrift:"3,set"`
}

// groups joins instances with equal configurations, which several revisions may have.
func (c *call) groups(instances map[int]*core.Config) (all []configGroup) {
	var members [][]int
	places := map[*core.Config]int{}
	for _, i := range slices.Sorted(maps.Keys(instances)) {
		at, known := places[instances[i]]
		if !known {
			t := c.taskConfig(instances[i])
			if at = slices.IndexFunc(all, func(g configGroup) bool { return reflect.DeepEqual(g.Config, t) }); at < 0 {
				at, all, members = len(all), append(all, configGroup{Config: t}), append(members, nil)
			}
			places[instances[i]] = at
		}
		members[at] = append(members[at], i)
	}
	for at := range all {
		all[at].Instances = spansOf(members[at])
	}
	return all
}
