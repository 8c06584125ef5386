package aurora

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// accept translates and checks a job from a client. Warnings go into the answer.
func (c *call) accept(j wire.JobConfiguration) (*core.Config, error) {
	j.Key = cmp.Or(j.Key, j.TaskConfig.Job)
	if t := j.TaskConfig.Job; t != (wire.JobKey{}) && t != j.Key {
		return nil, fmt.Errorf("the job is %s, and its taskConfig is that of %s", j.Key, t)
	}
	if err := c.who.CheckInstances(keyOf(j.Key), j.InstanceCount); err != nil {
		return nil, err
	}
	found, err := c.read(&j)
	if errs, ok := errors.AsType[file.Errors](err); ok { // the client has never seen the lines
		var sentences []string
		for _, e := range errs {
			sentences = append(sentences, e.Sentence)
		}
		err = errors.New(strings.Join(sentences, "\n"))
	}
	if err != nil {
		return nil, err
	}
	e := found.Entries[0]
	if wrong := e.Job.Placeable(); len(wrong) > 0 {
		return nil, errors.New(wrong[0].Sentence)
	}
	for _, w := range found.Warnings {
		c.say("%s", w.Sentence)
	}
	for _, r := range j.TaskConfig.Resources {
		if r.NamedPort != "" {
			e.Ports = append(e.Ports, r.NamedPort)
		}
	}
	slices.Sort(e.Ports)
	origin, err := originOf(j.TaskConfig)
	return &core.Config{Job: *e.Job, Ports: slices.Compact(e.Ports), Origin: origin}, err
}

// originOf returns what is kept of a configuration. As in Aurora, other data or metadata make
// another version.
func originOf(t wire.TaskConfig) (*core.Origin, error) {
	slices.SortFunc(t.Metadata, func(a, b wire.Metadata) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Value, b.Value)) })
	sent, err := codec.Marshal(t)
	return &core.Origin{Sent: sent, Version: fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q %q", t.ExecutorConfig.Data, t.Metadata)))}, err
}

func (c *call) read(j *wire.JobConfiguration) (*file.Contents, error) {
	var head struct{ Cluster, Dewar string }
	_ = json.Unmarshal([]byte(j.TaskConfig.ExecutorConfig.Data), &head) // JSON says what is wrong with it
	text, err := j.JSON(cmp.Or(c.Cluster, head.Cluster, "aurora"))
	if err != nil {
		return nil, err
	}
	var f *file.File
	switch head.Dewar {
	case withoutSecrets:
		err = errors.New("this configuration was read with the role read, and lacks its secrets: read it with a token that may deploy")
	case whole:
		f, err = parseOwn(text, &j.TaskConfig)
	default:
		f, err = file.ParseAurora("job", text, nil)
	}
	if err != nil {
		return nil, err
	}
	return f.Jobs(nil)
}

// parseOwn reads a job of ours that a client has read, and perhaps changed. text has what
// Aurora has words for, and the rest comes from the executor's data.
func parseOwn(text []byte, t *wire.TaskConfig) (*file.File, error) {
	var job map[string]any
	var was task.Job
	if err := cmp.Or(json.Unmarshal(text, &job), json.Unmarshal([]byte(t.ExecutorConfig.Data), &was)); err != nil {
		return nil, fmt.Errorf("read executorConfig.data: %w", err)
	}
	if r, asked := was.Task.Resources, t.Resources.Sum(); r != nil && asked != resourcesOf(*r).Sum() {
		r.CPU, r.RAM, r.Disk, r.GPU = asked.CPU, asked.RAM, asked.Disk, asked.GPU
	}
	job["task"], job["placement"] = was.Task, was.Placement
	if p, ok := job["partition_policy"].(map[string]any); ok {
		p["keep"] = was.PartitionPolicy.Keep
	}
	constraints, _ := job["constraints"].(map[string]any)
	for name, text := range was.Constraints {
		if sent, ok := constraints[name].(string); ok && sameDemand(sent, text) {
			constraints[name] = text // another spelling would be another version
		}
	}
	if was.Everywhere {
		job["instances"] = "all"
	}
	if job["cron_schedule"] != nil && was.CronSchedule != "" {
		job["cron_timezone"], job["misfire"] = was.CronTimezone, was.Misfire
		if job["cron_collision_policy"] == collisionOf(&was).String() {
			job["cron_collision_policy"] = was.CronCollision
		}
	}
	text, err := json.Marshal(map[string]any{"jobs": []any{job}})
	if err != nil {
		return nil, err
	}
	return file.Parse("job", text)
}

func sameDemand(a, b string) bool {
	x, errX := task.ParseDemand(a)
	y, errY := task.ParseDemand(b)
	slices.Sort(x.Values)
	slices.Sort(y.Values)
	return errX == nil && errY == nil && reflect.DeepEqual(x, y)
}

func keyOf(k wire.JobKey) core.Key { return core.Key(k.String()) }
