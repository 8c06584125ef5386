package thrift

import (
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

type updateRequest struct {
	Config    wire.TaskConfig `thrift:"1"`
	Instances int             `thrift:"2"`
	Settings  updateSettings  `thrift:"3"`
	Metadata  []wire.Metadata `thrift:"4,set"`
}

// updatePlan describes what an update would do to each instance. The maps hold an instance's
// current configuration, or the new one if the instance is added.
type updatePlan struct {
	jobView
	desired                        *fsm.Config
	only                           []int
	add, remove, update, unchanged map[int]*fsm.Config
}

func (c *call) planUpdate(r *updateRequest) (p updatePlan, err error) {
	if p.desired, err = c.importJob(wire.JobConfiguration{TaskConfig: r.Config, InstanceCount: r.Instances}); err != nil {
		return p, err
	}
	if p.jobView = c.viewJob(r.Config.Job); p.isCron() {
		return p, fmt.Errorf("job %s is a cron job; use scheduleCronJob to change it", p.Key)
	}
	size, same := r.Instances, map[int]bool{}
	for i, revision := range p.running {
		if _, known := same[revision]; !known {
			_, hidden := c.redactJob(p.Configs[revision]) // a comparison would let the client guess the secrets
			same[revision] = !hidden && fsm.SameTasks(p.Configs[revision], p.desired)
		}
		size = max(size, i+1)
	}
	if p.only, err = r.Settings.selectedInstances(size); err != nil {
		return p, err
	}
	p.add = map[int]*fsm.Config{}
	p.remove = map[int]*fsm.Config{}
	p.update = map[int]*fsm.Config{}
	p.unchanged = map[int]*fsm.Config{}
	selected := setFilter(p.only)
	for i := range size {
		switch revision, runs := p.running[i]; {
		case !runs && selected(i) && i < r.Instances:
			p.add[i] = p.desired
		case !runs:
		case selected(i) && i >= r.Instances:
			p.remove[i] = p.Configs[revision]
		case selected(i) && !same[revision]:
			p.update[i] = p.Configs[revision]
		default:
			p.unchanged[i] = p.Configs[revision]
		}
	}
	return p, nil
}

// isNoop reports whether the update would change nothing.
func (p *updatePlan) isNoop() bool {
	if len(p.add)+len(p.remove)+len(p.update) > 0 {
		return false
	}
	if p.only != nil {
		return true
	}
	current, desired := p.Configs[p.Revision].Job, p.desired.Job
	desired.Instances = current.Instances // compared above
	desired.Update = current.Update       // in Aurora, part of the request and not of the job
	return fsm.SameTasks(p.Configs[p.Revision], p.desired) && len(task.DiffJobs(current, desired)) == 0
}

type diffResult struct {
	Add       []configGroup `thrift:"1,set"`
	Remove    []configGroup `thrift:"2,set"`
	Update    []configGroup `thrift:"3,set"`
	Unchanged []configGroup `thrift:"4,set"`
}

func (c *call) getJobUpdateDiff(in field1[updateRequest], out *result) error {
	p, err := c.planUpdate(&in.Value)
	if err == nil {
		out.Diff = &diffResult{c.groupByConfig(p.add), c.groupByConfig(p.remove), c.groupByConfig(p.update), c.groupByConfig(p.unchanged)}
	}
	return err
}

// updateNote holds what Aurora records about an update and the State does not. It is stored as
// fsm.Update.Note.
type updateNote struct {
	ID       string          `thrift:"1"`
	Settings updateSettings  `thrift:"2"`
	Metadata []wire.Metadata `thrift:"3"`
	Desired  []instanceRange `thrift:"4"`
	Initial  []revisionGroup `thrift:"5"`
}

type revisionGroup struct {
	Revision  int             `thrift:"1"`
	Instances []instanceRange `thrift:"2"`
}

func (p *updatePlan) newNote(r *updateRequest) updateNote {
	n := updateNote{ID: strings.ToLower(rand.Text()), Settings: settingsOf(p.desired.Job.Update), Metadata: r.Metadata,
		Desired: toRanges(slices.AppendSeq(slices.Collect(maps.Keys(p.add)), maps.Keys(p.update)))}
	n.Settings.OnlyInstances = r.Settings.OnlyInstances
	before := map[int][]int{}
	for i, revision := range p.running {
		if p.unchanged[i] == nil {
			before[revision] = append(before[revision], i)
		}
	}
	for revision, instances := range before {
		n.Initial = append(n.Initial, revisionGroup{revision, toRanges(instances)})
	}
	return n
}

type startArgs struct {
	Request updateRequest `thrift:"1"`
	Message string        `thrift:"3"`
}

type startedUpdate struct {
	Key     updateKey      `thrift:"1"`
	Summary *updateSummary `thrift:"2"`
}

func (c *call) startJobUpdate(in startArgs, out *result) error {
	r := &in.Request
	p, err := c.planUpdate(r)
	if err != nil {
		return err
	}
	if err := p.checkNotUpdating(); err != nil { // a retrying client recognizes its own update by the metadata
		s := updateOf(p.Job, p.Update).summary()
		out.UpdateStarted = &startedUpdate{s.Key, &s}
		return codedError{codeInvalidRequest, err}
	}
	p.desired.Job.Update = r.Settings.config(p.desired.Job.Update)
	if problems := p.desired.Job.Validate(); len(problems) > 0 {
		return errors.New(problems[0].Sentence)
	}
	if p.only != nil && (p.Job == nil || slices.Max(p.only) >= min(p.Size, r.Instances)) {
		return errors.New("a partial update cannot change the instance count; omit updateOnlyTheseInstances, or use addInstances and killTasks")
	}
	if p.isNoop() {
		c.addDetail("the job is already up to date")
		return nil
	}
	n := p.newNote(r)
	stored, err := codec.Marshal(n)
	if err != nil {
		return err
	}
	updated := &fsm.Updated{
		Job:       p.desired.Job,
		Ports:     p.desired.Ports,
		Origin:    p.desired.Origin,
		Instances: p.only,
		Reason:    truncateReason(in.Message),
		Note:      stored,
	}
	if err := c.propose(fsm.Event{Updated: updated}); err != nil {
		return err
	}
	out.UpdateStarted = &startedUpdate{Key: updateKey{r.Config.Job, n.ID}}
	if u, err := c.findUpdate(out.UpdateStarted.Key); err == nil {
		out.UpdateStarted.Summary = new(u.summary())
	}
	return nil
}
