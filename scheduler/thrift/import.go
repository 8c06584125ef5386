package thrift

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// importJob translates and validates a client's job. Warnings are added to the response.
func (c *call) importJob(j wire.JobConfiguration) (*fsm.Config, error) {
	j.Key = cmp.Or(j.Key, j.TaskConfig.Job)
	if t := j.TaskConfig.Job; t != (wire.JobKey{}) && t != j.Key {
		return nil, fmt.Errorf("the job key is %s, but its taskConfig is for %s", j.Key, t)
	}
	if err := c.svc.CheckInstanceCount(coreKey(j.Key), j.InstanceCount); err != nil {
		return nil, err
	}
	found, err := c.parseJob(&j)
	if errs, ok := errors.AsType[file.Errors](err); ok { // omit line numbers, which mean nothing to the client
		var messages []string
		for _, e := range errs {
			messages = append(messages, e.Sentence)
		}
		err = errors.New(strings.Join(messages, "\n"))
	}
	if err != nil {
		return nil, err
	}
	e := found.Entries[0]
	if problems := e.Job.ValidateForScheduler(); len(problems) > 0 {
		return nil, errors.New(problems[0].Sentence)
	}
	job := e.WithNewDefaults().Job
	job.Update = e.Job.Update // a client cannot send update_config, so its absence does not request a new default
	for _, w := range found.Warnings {
		c.addDetail("%s", w.Sentence)
	}
	for _, r := range j.TaskConfig.Resources {
		if r.NamedPort != "" {
			e.Ports = append(e.Ports, r.NamedPort)
		}
	}
	slices.Sort(e.Ports)
	if stored := c.viewJob(j.Key); stored.Job != nil {
		c.keepSettings(job, &stored.Configs[stored.Revision].Job)
	}
	config := fsm.NewConfig(*job)
	config.Ports = slices.Compact(e.Ports)
	config.Origin, err = newOrigin(j.TaskConfig)
	return config, err
}

// keepSettings fills in the settings that Aurora cannot express from the job's current
// configuration, unless they conflict with what the client sent.
func (c *call) keepSettings(job, current *task.Job) {
	merged := *job
	for field, value := range keptFields(&merged) {
		if value.IsZero() {
			value.Set(reflect.ValueOf(current).Elem().FieldByIndex(field.Index))
		}
	}
	if problems := merged.Validate(); len(problems) > 0 {
		c.addDetail("the settings that Aurora cannot express were reset: %s", problems[0].Sentence)
		return
	}
	*job = merged
}

// keptFields returns the fields with the tag aurora:"keep" of the struct that p points to.
func keptFields(p any) iter.Seq2[reflect.StructField, reflect.Value] {
	return func(yield func(reflect.StructField, reflect.Value) bool) {
		for field, value := range reflect.ValueOf(p).Elem().Fields() {
			if field.Tag.Get("aurora") == "keep" && !yield(field, value) {
				return
			}
		}
	}
}

// newOrigin returns the stored form of a client's configuration. As in Aurora, a change to the
// executor data or metadata makes a new version.
func newOrigin(t wire.TaskConfig) (*fsm.Origin, error) {
	slices.SortFunc(t.Metadata, func(a, b wire.Metadata) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Value, b.Value)) })
	sent, err := codec.Marshal(t)
	return &fsm.Origin{Sent: sent, Version: fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q %q", t.ExecutorConfig.Data, t.Metadata)))}, err
}

func (c *call) parseJob(j *wire.JobConfiguration) (*file.Contents, error) {
	var head struct{ Cluster, Dewar string }
	_ = json.Unmarshal([]byte(j.TaskConfig.ExecutorConfig.Data), &head) // j.JSON reports invalid data
	text, err := j.JSON(cmp.Or(c.svc.ClusterName(), head.Cluster, "aurora"))
	if err != nil {
		return nil, err
	}
	var f *file.File
	switch head.Dewar {
	case redactedJobMarker:
		err = errors.New("this configuration was read with the read role, so its secrets are hidden; read it again with a token that has the deploy role")
	case nativeJobMarker:
		f, err = parseNativeJob(text, &j.TaskConfig)
	default:
		f, err = file.ParseAuroraJob("job", text)
	}
	if err != nil {
		return nil, err
	}
	return f.Jobs(nil)
}

func coreKey(k wire.JobKey) fsm.Key { return fsm.Key(k.String()) }
