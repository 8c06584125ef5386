package aurora

import (
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
)

type updateRequest struct {
	Config    wire.TaskConfig `thrift:"1"`
	Instances int             `thrift:"2"`
	Settings  updateSettings  `thrift:"3"`
	Metadata  []wire.Metadata `thrift:"4,set"`
}

// plan is what an update would do to instances, with the configuration that each has now, or
// with which it is added.
type plan struct {
	jobView
	to                             *core.Config
	only                           []int
	add, remove, update, unchanged map[int]*core.Config
}

func (c *call) plan(r *updateRequest) (p plan, err error) {
	if p.to, err = c.accept(wire.JobConfiguration{TaskConfig: r.Config, InstanceCount: r.Instances}); err != nil {
		return p, err
	}
	if p.jobView = c.look(r.Config.Job); p.scheduled() {
		return p, fmt.Errorf("the job %s has a schedule: scheduleCronJob changes it", p.Key)
	}
	size, same := r.Instances, map[int]bool{}
	for i, revision := range p.running {
		if _, known := same[revision]; !known {
			_, hidden := c.visible(p.Configs[revision]) // a comparison would let the client guess them
			same[revision] = !hidden && core.SameTasks(p.Configs[revision], p.to)
		}
		size = max(size, i+1)
	}
	if p.only, err = r.Settings.only(size); err != nil {
		return p, err
	}
	p.add, p.remove, p.update, p.unchanged = map[int]*core.Config{}, map[int]*core.Config{}, map[int]*core.Config{}, map[int]*core.Config{}
	named := among(p.only)
	for i := range size {
		switch revision, runs := p.running[i]; {
		case !runs && named(i) && i < r.Instances:
			p.add[i] = p.to
		case !runs:
		case named(i) && i >= r.Instances:
			p.remove[i] = p.Configs[revision]
		case named(i) && !same[revision]:
			p.update[i] = p.Configs[revision]
		default:
			p.unchanged[i] = p.Configs[revision]
		}
	}
	return p, nil
}

// idle reports whether the update would change nothing.
func (p *plan) idle() bool {
	if len(p.add)+len(p.remove)+len(p.update) > 0 {
		return false
	}
	is, to := &p.Configs[p.Revision].Job, &p.to.Job
	return p.only != nil || core.SameTasks(p.Configs[p.Revision], p.to) && is.Contact == to.Contact && reflect.DeepEqual(is.SLA, to.SLA)
}

type diffResult struct {
	Add       []configGroup `thrift:"1,set"`
	Remove    []configGroup `thrift:"2,set"`
	Update    []configGroup `thrift:"3,set"`
	Unchanged []configGroup `thrift:"4,set"`
}

func (c *call) getJobUpdateDiff(in first[updateRequest], out *result) error {
	p, err := c.plan(&in.Value)
	if err == nil {
		out.Diff = &diffResult{c.groups(p.add), c.groups(p.remove), c.groups(p.update), c.groups(p.unchanged)}
	}
	return err
}

// note is what Aurora remembers of an update, and core does not. It is stored as core.Update.Note.
type note struct {
	ID       string          `thrift:"1"`
	Settings updateSettings  `thrift:"2"`
	Metadata []wire.Metadata `thrift:"3"`
	Desired  []span          `thrift:"4"`
	Initial  []revisionGroup `thrift:"5"`
}

type revisionGroup struct {
	Revision  int    `thrift:"1"`
	Instances []span `thrift:"2"`
}

func (p *plan) note(r *updateRequest) note {
	n := note{ID: strings.ToLower(rand.Text()), Settings: settingsOf(p.to.Job.Update), Metadata: r.Metadata,
		Desired: spansOf(slices.AppendSeq(slices.Collect(maps.Keys(p.add)), maps.Keys(p.update)))}
	n.Settings.Only = r.Settings.Only
	before := map[int][]int{}
	for i, revision := range p.running {
		if p.unchanged[i] == nil {
			before[revision] = append(before[revision], i)
		}
	}
	for revision, instances := range before {
		n.Initial = append(n.Initial, revisionGroup{revision, spansOf(instances)})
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
	p, err := c.plan(r)
	if err != nil {
		return err
	}
	if err := p.notUpdating(); err != nil { // by the metadata, a client that repeats its call knows its own update
		s := updateOf(p.Job, p.Update).summary()
		out.UpdateStarted = &startedUpdate{s.Key, &s}
		return failure{invalidRequest, err}
	}
	p.to.Job.Update = r.Settings.config()
	if p.Job != nil && p.Configs[p.Revision].Job.Update != nil { // what Aurora has no words for stays
		was := p.Configs[p.Revision].Job.Update
		p.to.Job.Update.Overlap, p.to.Job.Update.StartTimeout = was.Overlap, was.StartTimeout
	}
	if wrong := p.to.Job.Validate(); len(wrong) > 0 {
		return errors.New(wrong[0].Sentence)
	}
	if p.only != nil && (p.Job == nil || slices.Max(p.only) >= min(p.Size, r.Instances)) {
		return errors.New("an update of some instances cannot change their number: leave out updateOnlyTheseInstances, or use addInstances and killTasks")
	}
	if p.idle() {
		c.say("the job is as the update says already")
		return nil
	}
	n := p.note(r)
	stored, err := codec.Marshal(n)
	if err != nil {
		return err
	}
	if err := c.propose(core.Event{Updated: &core.Updated{Job: p.to.Job, Ports: p.to.Ports, Origin: p.to.Origin, Instances: p.only, Reason: reason(in.Message), Note: stored}}); err != nil {
		return err
	}
	out.UpdateStarted = &startedUpdate{Key: updateKey{r.Config.Job, n.ID}}
	if u, err := c.update(out.UpdateStarted.Key); err == nil {
		out.UpdateStarted.Summary = new(u.summary())
	}
	return nil
}
