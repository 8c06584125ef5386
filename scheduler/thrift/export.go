package thrift

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

// A job that did not come from an Aurora client is exported as its own executor data, with one
// of these markers in the "dewar" field.
const (
	nativeJobMarker   = "job"
	redactedJobMarker = "job without secrets"
)

// taskConfig returns a configuration as its client sent it, with defaults filled in. The result
// is empty if config is nil because it is no longer retained.
func (c *call) taskConfig(config *fsm.Config) wire.TaskConfig {
	t, known := c.configs[config]
	if known || config == nil {
		return t
	}
	job, hidden := c.redactJob(config)
	t = exportConfig(config, &job)
	if hidden {
		t.ExecutorConfig.Data = nativeExecutorData(job, redactedJobMarker)
	}
	c.configs[config] = t
	return t
}

// exportConfig converts a configuration. job is config.Job, possibly without its secrets.
func exportConfig(config *fsm.Config, job *task.Job) (t wire.TaskConfig) {
	if config.Origin == nil || codec.Unmarshal(config.Origin.Sent, &t) != nil {
		t = exportJob(job, config.Ports)
	}
	t.Job = wireKey(fsm.KeyOf(job))
	t.Owner.User = cmp.Or(t.Owner.User, config.By, job.Role)
	t.Tier = string(cmp.Or(job.Tier, "preemptible"))
	t.Production = job.Tier == task.Preferred
	t.Container = cmp.Or(t.Container, wire.Container{Mesos: &wire.MesosContainer{}})
	return t
}

// redactJob returns the job as the client may see it, and whether anything was hidden in the
// job or in the original that an Aurora client sent.
func (c *call) redactJob(config *fsm.Config) (job task.Job, hidden bool) {
	key := fsm.KeyOf(&config.Job)
	job, hidden = service.Redact(c.visitor.Principal, key, config.Job)
	var sent wire.TaskConfig
	if !hidden && !c.visitor.Can(service.Deploy, key) && config.Origin != nil && codec.Unmarshal(config.Origin.Sent, &sent) == nil {
		_, hidden = service.Redact(c.visitor.Principal, key, sent)
	}
	return job, hidden
}

func nativeExecutorData(j task.Job, marker string) string {
	j.Instances, j.Update = 0, nil
	data, _ := json.Marshal(struct { // cannot fail: the job was decoded from JSON in the log
		Dewar string `json:"dewar"`
		task.Job
	}{marker, j})
	return string(data)
}

// exportJob converts a Dewar job to an Aurora task configuration.
func exportJob(j *task.Job, ports []string) wire.TaskConfig {
	t := wire.TaskConfig{
		IsService: j.Service, Priority: j.Priority, MaxTaskFailures: j.MaxTaskFailures, ContactEmail: j.Contact,
		Resources:       resourcesOf(j.Task.Limits()),
		ExecutorConfig:  wire.ExecutorConfig{Name: wire.Thermos, Data: nativeExecutorData(*j, nativeJobMarker)},
		PartitionPolicy: &wire.PartitionPolicy{Reschedule: j.PartitionPolicy.Reschedule, DelaySecs: seconds(j.PartitionPolicy.Delay)},
	}
	for _, port := range ports {
		t.Resources = append(t.Resources, wire.Resource{NamedPort: port})
	}
	for _, key := range slices.Sorted(maps.Keys(j.Metadata)) {
		value, _ := task.Bindings{}.Expand(j.Metadata[key]) // unescapes {{&x}}
		t.Metadata = append(t.Metadata, wire.Metadata{Key: key, Value: value})
	}
	for _, name := range slices.Sorted(maps.Keys(j.Constraints)) {
		parsed, _ := j.ConstraintsOn(name) // the job is valid
		for _, c := range parsed {
			constraint := wire.Constraint{Name: name}
			if c.Limit > 0 {
				constraint.Constraint.Limit = &wire.LimitConstraint{Limit: c.Limit}
			} else {
				constraint.Constraint.Value = &wire.ValueConstraint{Negated: c.Not, Values: c.Values}
			}
			t.Constraints = append(t.Constraints, constraint)
		}
	}
	switch p, out := j.SLA, &t.SLAPolicy; {
	case p == nil:
	case p.Count > 0:
		out.CountSLAPolicy.Count, out.CountSLAPolicy.DurationSecs = int64(p.Count), seconds(p.Duration)
	case p.Percentage > 0:
		out.PercentageSLAPolicy.Percentage, out.PercentageSLAPolicy.DurationSecs = p.Percentage, seconds(p.Duration)
	default:
		out.CoordinatorSLAPolicy.CoordinatorURL, out.CoordinatorSLAPolicy.StatusKey = p.Coordinator, p.StatusKey
	}
	return t
}

func resourcesOf(r task.Resources) wire.Resources {
	list := wire.Resources{{NumCPUs: &r.CPU}, {RAMMB: new(megabytes(r.RAM))}, {DiskMB: new(megabytes(r.Disk))}}
	if r.GPU > 0 {
		list = append(list, wire.Resource{NumGPUs: new(int64(r.GPU))})
	}
	return list
}

func megabytes(s task.Size) int64   { return (int64(s)-1)>>20 + 1 }
func seconds(d task.Duration) int64 { return int64(time.Duration(d).Seconds()) }

// collisionPolicy returns Aurora's cron collision policy for j. It maps "queue" to CANCEL_NEW.
func collisionPolicy(j *task.Job) wire.Collision {
	if j.CronCollision == "" || j.CronCollision == task.CollisionKill {
		return 0
	}
	return 1
}

func wireKey(key fsm.Key) (k wire.JobKey) {
	k.Role, k.Environment, k.Name = key.Parts()
	return k
}

// instanceRange is the inclusive range of instances from First to Last.
type instanceRange struct {
	First int `thrift:"1"`
	Last  int `thrift:"2"`
}

func toRanges(instances []int) (ranges []instanceRange) {
	for _, i := range slices.Sorted(slices.Values(instances)) {
		if n := len(ranges); n > 0 && ranges[n-1].Last >= i-1 {
			ranges[n-1].Last = i
		} else {
			ranges = append(ranges, instanceRange{i, i})
		}
	}
	return ranges
}

type configGroup struct {
	Config    wire.TaskConfig `thrift:"1"`
	Instances []instanceRange `thrift:"3,set"`
}

// groupByConfig groups instances with equal configurations, which may belong to different
// revisions.
func (c *call) groupByConfig(instances map[int]*fsm.Config) (groups []configGroup) {
	var members [][]int
	groupIndex := map[*fsm.Config]int{}
	for _, i := range slices.Sorted(maps.Keys(instances)) {
		index, known := groupIndex[instances[i]]
		if !known {
			t := c.taskConfig(instances[i])
			index = slices.IndexFunc(groups, func(g configGroup) bool { return reflect.DeepEqual(g.Config, t) })
			if index < 0 {
				index = len(groups)
				groups = append(groups, configGroup{Config: t})
				members = append(members, nil)
			}
			groupIndex[instances[i]] = index
		}
		members[index] = append(members[index], i)
	}
	for index := range groups {
		groups[index].Instances = toRanges(members[index])
	}
	return groups
}
