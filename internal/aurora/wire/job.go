package wire

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

type object = map[string]any

// JSON returns the job as Aurora's client would print it, for file.ParseAurora. As in
// Aurora, only the task, its check, its calls and its announcement come from the executor's
// data. If cluster is empty, so does that.
func (j *JobConfiguration) JSON(cluster string) ([]byte, error) {
	c := &j.TaskConfig
	if len(c.MesosFetcherURIs) > 0 {
		return nil, fmt.Errorf("the job has Mesos fetch %s, and Dewar's scheduler has nothing fetched: download it in a process of the task", task.Quote(c.MesosFetcherURIs[0].Value))
	}
	job, err := c.payload()
	if err != nil {
		return nil, err
	}
	key := cmp.Or(j.Key, c.Job)
	job["role"], job["environment"], job["name"], job["instances"] = key.Role, key.Environment, key.Name, j.InstanceCount
	put(job, "cluster", cluster)
	put(job, "service", c.IsService)
	put(job, "tier", c.Tier)
	put(job, "production", c.Production && c.Tier == "")
	put(job, "priority", c.Priority)
	put(job, "contact", c.ContactEmail)
	put(job, "max_task_failures", c.MaxTaskFailures)
	if j.CronSchedule != "" {
		job["cron_schedule"], job["cron_collision_policy"] = j.CronSchedule, j.CronCollisionPolicy.String()
	}
	if p := c.PartitionPolicy; p != nil {
		job["partition_policy"] = object{"reschedule": p.Reschedule, "delay_secs": p.DelaySecs}
	}
	constraints := object{}
	for _, each := range c.Constraints {
		if constraints[each.Name] != nil {
			return nil, fmt.Errorf("the job has two constraints on %s: keep one", task.Quote(each.Name))
		}
		constraints[each.Name] = each.demand()
	}
	for name, part := range map[string]object{"constraints": constraints, "container": c.Container.object(), "sla_policy": c.SLAPolicy.object()} {
		if len(part) > 0 {
			job[name] = part
		}
	}
	return json.MarshalIndent(job, "", " ")
}

// put sets a field unless the value is zero.
func put[T comparable](in object, name string, value T) {
	if value != *new(T) {
		in[name] = value
	}
}

// payload returns what Thermos uses of the executor's data, with the resources that the
// scheduler has reserved.
func (c *TaskConfig) payload() (object, error) {
	if name := c.ExecutorConfig.Name; name != "" && name != Thermos {
		return nil, fmt.Errorf("the task is for the executor %s: Dewar runs only those for %s", task.Quote(name), Thermos)
	}
	var all object
	d := json.NewDecoder(strings.NewReader(cmp.Or(c.ExecutorConfig.Data, "{}")))
	d.UseNumber()
	if err := d.Decode(&all); err != nil {
		return nil, fmt.Errorf("read executorConfig.data as JSON: %w", err)
	}
	if c.ExecutorConfig.Data == "" && c.Container.Docker != nil { // without an executor the image's own command runs
		all["task"] = object{"processes": []any{object{"name": "main"}}}
	}
	dropNulls(all)
	body, ok := all["task"].(object)
	if !ok {
		return nil, errors.New("executorConfig.data has no task: it has to be a job for Thermos, as JSON")
	}
	if r := c.Resources.Sum(); r != (task.Resources{}) {
		body["resources"] = r
	}
	used := object{}
	for _, name := range []string{"cluster", "task", "health_check_config", "lifecycle", "announce"} {
		put(used, name, all[name])
	}
	return used, nil
}

func dropNulls(v any) {
	switch v := v.(type) {
	case object:
		for name, value := range v {
			if dropNulls(value); value == nil {
				delete(v, name)
			}
		}
	case []any:
		for _, item := range v {
			dropNulls(item)
		}
	}
}

// Sum returns the resources without the ports.
func (rs Resources) Sum() (sum task.Resources) {
	const most = 1 << 40 // megabytes; people write the greatest number for "no limit"
	for _, r := range rs {
		switch {
		case r.NumCPUs != nil:
			sum.CPU += *r.NumCPUs
		case r.RAMMB != nil:
			sum.RAM += task.Size(max(-most, min(*r.RAMMB, most)) << 20)
		case r.DiskMB != nil:
			sum.Disk += task.Size(max(-most, min(*r.DiskMB, most)) << 20)
		case r.NumGPUs != nil:
			sum.GPU += int(*r.NumGPUs)
		}
	}
	return sum
}

// demand returns what task.ParseDemand reads.
func (c Constraint) demand() string {
	if l := c.Constraint.Limit; l != nil {
		return fmt.Sprint("limit:", l.Limit)
	}
	v := cmp.Or(c.Constraint.Value, &ValueConstraint{})
	values := strings.Join(slices.Sorted(slices.Values(v.Values)), ",")
	if v.Negated {
		return "!" + values
	}
	return values
}

func (p SLAPolicy) object() object {
	o := object{}
	put(o, "percentage", p.PercentageSLAPolicy.Percentage)
	put(o, "count", p.CountSLAPolicy.Count)
	put(o, "duration_secs", cmp.Or(p.PercentageSLAPolicy.DurationSecs, p.CountSLAPolicy.DurationSecs))
	put(o, "coordinator_url", p.CoordinatorSLAPolicy.CoordinatorURL)
	put(o, "status_key", p.CoordinatorSLAPolicy.StatusKey)
	return o
}

func (c Container) object() object {
	o := object{}
	var list []object
	if d := c.Docker; d != nil {
		o["image"] = d.Image
		for _, p := range d.Parameters {
			list = append(list, object{"name": p.Name, "value": p.Value})
			o["parameters"] = list
		}
	} else if m := c.Mesos; m != nil {
		if i := m.Image.Docker; i.Name != "" {
			o["image"] = object{"name": i.Name, "tag": i.Tag}
		} else if i := m.Image.Appc; i.Name != "" {
			o["image"] = object{"name": i.Name, "image_id": i.ImageID}
		}
		for _, v := range m.Volumes {
			list = append(list, object{"host_path": v.HostPath, "container_path": v.ContainerPath, "mode": v.Mode.String()})
			o["volumes"] = list
		}
	}
	return o
}
