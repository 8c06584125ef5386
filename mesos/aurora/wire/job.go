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

// JSON returns the job as Aurora's client would print it, for file.ParseAurora. As in Aurora,
// only the task, health check, lifecycle and announcement come from the executor's data. If
// cluster is empty, the cluster name comes from there too.
func (j *JobConfiguration) JSON(cluster string) ([]byte, error) {
	c := &j.TaskConfig
	job, err := c.payload()
	if err != nil {
		return nil, err
	}
	c.AddArtifacts(job["task"].(object))
	key := cmp.Or(j.Key, c.Job)
	job["role"], job["environment"], job["name"], job["instances"] = key.Role, key.Environment, key.Name, j.InstanceCount
	setNonZero(job, "cluster", cluster)
	setNonZero(job, "service", c.IsService)
	setNonZero(job, "tier", c.Tier)
	setNonZero(job, "production", c.Production && c.Tier == "")
	setNonZero(job, "priority", c.Priority)
	setNonZero(job, "contact", c.ContactEmail)
	setNonZero(job, "max_task_failures", c.MaxTaskFailures)
	if j.CronSchedule != "" {
		job["cron_schedule"], job["cron_collision_policy"] = j.CronSchedule, j.CronCollisionPolicy.String()
	}
	if p := c.PartitionPolicy; p != nil {
		job["partition_policy"] = object{"reschedule": p.Reschedule, "delay_secs": p.DelaySecs}
	}
	constraints := object{}
	for _, constraint := range c.Constraints {
		text := constraint.demand()
		if earlier, ok := constraints[constraint.Name].(string); ok { // sorted, because Aurora's constraints are a set
			parts := append(strings.Split(earlier, task.ConstraintSeparator), text)
			text = strings.Join(slices.Sorted(slices.Values(parts)), task.ConstraintSeparator)
		}
		constraints[constraint.Name] = text
	}
	for name, part := range map[string]object{"constraints": constraints, "container": c.Container.object(), "sla_policy": c.SLAPolicy.object()} {
		if len(part) > 0 {
			job[name] = part
		}
	}
	return json.Marshal(job)
}

// Artifacts returns the fetcher URIs as artifacts. They are sorted, because Aurora has a set.
func (c *TaskConfig) Artifacts() (artifacts []task.Artifact) {
	for _, uri := range c.MesosFetcherURIs {
		a := task.Artifact{URL: task.Escape(uri.Value)}
		if uri.Extract == nil || !*uri.Extract {
			a.Unpack = new(false)
		}
		artifacts = append(artifacts, a)
	}
	slices.SortFunc(artifacts, func(a, b task.Artifact) int { return cmp.Compare(a.URL, b.URL) })
	return artifacts
}

// AddArtifacts adds the fetcher URIs to the artifacts of a task in JSON form.
func (c *TaskConfig) AddArtifacts(body object) {
	for _, a := range c.Artifacts() {
		list, _ := body["artifacts"].([]any)
		body["artifacts"] = append(list, a)
	}
}

// setNonZero sets a field unless the value is zero.
func setNonZero[T comparable](obj object, name string, value T) {
	if value != *new(T) {
		obj[name] = value
	}
}

// payload returns the parts of the executor's data that Thermos uses, with the resources that
// the scheduler has reserved.
func (c *TaskConfig) payload() (object, error) {
	if name := c.ExecutorConfig.Name; name != "" && name != Thermos {
		return nil, fmt.Errorf("unsupported executor %s: Dewar runs only tasks for %s", task.Quote(name), Thermos)
	}
	switch values, depth := task.MeasureJSON([]byte(c.ExecutorConfig.Data)); {
	case depth > task.MaxDepth:
		return nil, fmt.Errorf("executorConfig.data is nested more than %d deep", task.MaxDepth)
	case values > task.MaxJobValues:
		return nil, fmt.Errorf("executorConfig.data has more than %d values", task.MaxJobValues)
	}
	var data object
	d := json.NewDecoder(strings.NewReader(cmp.Or(c.ExecutorConfig.Data, "{}")))
	d.UseNumber()
	if err := d.Decode(&data); err != nil {
		return nil, fmt.Errorf("read executorConfig.data as JSON: %w", err)
	}
	if c.ExecutorConfig.Data == "" && c.Container.Docker != nil { // without an executor the image's own command runs
		data["task"] = object{"processes": []any{object{"name": "main"}}}
	}
	dropNulls(data)
	body, ok := data["task"].(object)
	if !ok {
		return nil, errors.New("executorConfig.data has no task: expected a Thermos job as JSON")
	}
	if r := c.Resources.Sum(); r != (task.Resources{}) {
		body["resources"] = r
	}
	used := object{}
	for _, name := range []string{"cluster", "task", "health_check_config", "lifecycle", "announce"} {
		setNonZero(used, name, data[name])
	}
	return used, nil
}

func dropNulls(v any) {
	switch v := v.(type) {
	case object:
		for name, value := range v {
			dropNulls(value)
			if value == nil {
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
	const maxMB = 1 << 40 // users write the maximum integer to mean "no limit"
	for _, r := range rs {
		switch {
		case r.NumCPUs != nil:
			sum.CPU += *r.NumCPUs
		case r.RAMMB != nil:
			sum.RAM += task.Size(max(-maxMB, min(*r.RAMMB, maxMB)) << 20)
		case r.DiskMB != nil:
			sum.Disk += task.Size(max(-maxMB, min(*r.DiskMB, maxMB)) << 20)
		case r.NumGPUs != nil:
			sum.GPU += int(*r.NumGPUs)
		}
	}
	return sum
}

// demand formats the constraint for task.Job.ConstraintsOn.
func (c Constraint) demand() string {
	if l := c.Constraint.Limit; l != nil {
		return fmt.Sprint("limit:", l.Limit)
	}
	v := cmp.Or(c.Constraint.Value, &ValueConstraint{})
	values := strings.Join(slices.Sorted(slices.Values(v.Values)), ",")
	if v.Negated {
		return "!" + values
	}
	if strings.HasPrefix(values, "!") || strings.HasPrefix(values, "limit:") {
		return "," + values // the empty value is ignored, and keeps the next one from being read as an operator
	}
	return values
}

func (p SLAPolicy) object() object {
	o := object{}
	setNonZero(o, "percentage", p.PercentageSLAPolicy.Percentage)
	setNonZero(o, "count", p.CountSLAPolicy.Count)
	setNonZero(o, "duration_secs", cmp.Or(p.PercentageSLAPolicy.DurationSecs, p.CountSLAPolicy.DurationSecs))
	setNonZero(o, "coordinator_url", p.CoordinatorSLAPolicy.CoordinatorURL)
	setNonZero(o, "status_key", p.CoordinatorSLAPolicy.StatusKey)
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
