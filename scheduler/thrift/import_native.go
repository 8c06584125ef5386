package thrift

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

type jsonObject = map[string]any

// parseNativeJob parses a Dewar job that a client has read and possibly modified. The executor data
// holds the whole job, and sent holds the fields that Aurora can express. Only those that the
// client changed replace the job's own, so nothing is lost in translation.
func parseNativeJob(sent []byte, t *wire.TaskConfig) (*file.File, error) {
	original := task.DefaultJob()
	original.Task = task.Task{}
	if err := json.Unmarshal([]byte(t.ExecutorConfig.Data), &original); err != nil {
		return nil, fmt.Errorf("read executorConfig.data: %w", err)
	}
	if len(original.Task.Processes) > file.MaxJobListSize { // each grows to hundreds of bytes with its defaults
		return nil, fmt.Errorf("processes has %d items (limit %d)", len(original.Task.Processes), file.MaxJobListSize)
	}
	body := original.Task
	original.Task = task.Task{}
	if r, requested := body.Resources, t.Resources.Sum(); r != nil && requested != resourcesOf(*r).Sum() {
		r.CPU = requested.CPU
		r.RAM = requested.RAM
		r.Disk = requested.Disk
		r.GPU = requested.GPU
	}
	body.Artifacts = append(body.Artifacts, t.Artifacts()...)

	job, err := mergeJob(&original, sent)
	if err != nil {
		return nil, err
	}
	job["task"] = body
	text, err := json.Marshal(jsonObject{"jobs": []any{job}})
	if err != nil {
		return nil, err
	}
	return file.ParseJob("job", text)
}

// mergeJob returns a job in the syntax of a job file, with the changes that a client made to its
// exported form.
func mergeJob(original *task.Job, sent []byte) (jsonObject, error) {
	unchanged := wire.JobConfiguration{
		TaskConfig:          exportConfig(&fsm.Config{}, original),
		InstanceCount:       original.Instances,
		CronSchedule:        original.CronSchedule,
		CronCollisionPolicy: collisionPolicy(original),
	}
	exported, err := unchanged.JSON(original.Cluster)
	if err != nil {
		return nil, err
	}
	whole, err := json.Marshal(original)
	if err != nil {
		return nil, err
	}
	var job, before, after jsonObject
	if err := cmp.Or(decodeObject(whole, &job), decodeObject(exported, &before), decodeObject(sent, &after)); err != nil {
		return nil, err
	}
	applyChanges(job, before, after)
	if original.Everywhere {
		delete(job, "everywhere")
		job["instances"] = "all"
	}
	if job["cron_schedule"] == nil {
		delete(job, "cron_timezone")
		delete(job, "misfire")
	}
	return job, nil
}

// applyChanges makes the changes to job that turn before into after.
func applyChanges(job, before, after jsonObject) {
	for name := range before {
		if after[name] == nil {
			delete(job, name)
		}
	}
	for name, value := range after {
		if reflect.DeepEqual(value, before[name]) {
			continue
		}
		part, exists := job[name].(jsonObject)
		if exists && (name == "constraints" || name == "partition_policy") { // their entries are independent
			partBefore, _ := before[name].(jsonObject)
			applyChanges(part, partBefore, value.(jsonObject))
		} else {
			job[name] = value
		}
	}
}

func decodeObject(data []byte, o *jsonObject) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	return d.Decode(o)
}
