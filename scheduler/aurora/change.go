package aurora

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

func (c *call) createJob(in first[wire.JobConfiguration], _ *result) error {
	if in.Value.CronSchedule != "" {
		return errors.New("the job has a cronSchedule: use scheduleCronJob")
	}
	config, err := c.accept(in.Value)
	if err != nil {
		return err
	}
	return c.propose(core.Event{Created: &core.Created{Job: config.Job, Ports: config.Ports, Origin: config.Origin}})
}

func (c *call) scheduleCronJob(in first[wire.JobConfiguration], _ *result) error {
	if in.Value.CronSchedule == "" {
		return errors.New("the job has no cronSchedule: give it one, or use createJob")
	}
	config, err := c.accept(in.Value)
	if err != nil {
		return err
	}
	return c.propose(core.Event{Updated: &core.Updated{Job: config.Job, Ports: config.Ports, Origin: config.Origin}})
}

func (c *call) replaceCronTemplate(in first[wire.JobConfiguration], out *result) error {
	if err := c.isScheduled(cmp.Or(in.Value.Key, in.Value.TaskConfig.Job)); err != nil {
		return err
	}
	return c.scheduleCronJob(in, out)
}

func (c *call) isScheduled(key wire.JobKey) error {
	if !c.look(key).scheduled() {
		return fmt.Errorf("no job %s has a schedule", task.Quote(key.String()))
	}
	return nil
}

type cronArgs struct {
	Job wire.JobKey `thrift:"4"`
}

func (c *call) descheduleCronJob(in cronArgs, _ *result) error {
	if err := c.isScheduled(in.Job); err != nil {
		c.say("%v", err)
		return nil
	}
	return c.propose(core.Event{Killed: &core.Killed{Job: keyOf(in.Job), OnlySchedule: true}})
}

func (c *call) startCronJob(in cronArgs, _ *result) error {
	if err := c.isScheduled(in.Job); err != nil {
		return err
	}
	return c.propose(core.Event{CronControlled: &core.CronControlled{Job: keyOf(in.Job), Action: core.CronStart}})
}

type restartArgs struct {
	Instances []int       `thrift:"3,set"`
	Job       wire.JobKey `thrift:"5"`
}

// restartShards restarts all at once: Aurora's clients make the batches.
func (c *call) restartShards(in restartArgs, _ *result) error {
	if len(in.Instances) == 0 {
		return errors.New("no instance is named")
	}
	if err := c.look(in.Job).changeable(in.Instances...); err != nil {
		return err
	}
	return c.propose(core.Event{Restarted: &core.Restarted{Job: keyOf(in.Job), Instances: in.Instances, AtOnce: core.MostInstances}})
}

// changeable returns an error unless the instances are to run, and no update is in progress.
func (v jobView) changeable(instances ...int) error {
	for _, i := range instances {
		if v.running[i] == 0 {
			return fmt.Errorf("the job has no active instance %d", i)
		}
	}
	return v.notUpdating()
}

type killArgs struct {
	Job       wire.JobKey `thrift:"4"`
	Instances []int       `thrift:"5,set"`
	Message   string      `thrift:"6"`
}

// killTasks names the instances, so that the job keeps its schedule.
func (c *call) killTasks(in killArgs, _ *result) error {
	if in.Job == (wire.JobKey{}) {
		return errors.New("no job is named")
	}
	v, named := c.look(in.Job), among(in.Instances)
	if err := v.notUpdating(); err != nil {
		return err
	}
	instances := slices.DeleteFunc(slices.Sorted(maps.Keys(v.running)), func(i int) bool { return !named(i) })
	if len(instances) == 0 {
		c.say("there is no such task to kill")
		return nil
	}
	return c.propose(core.Event{Killed: &core.Killed{Job: v.Key, Instances: instances, Reason: reason(in.Message)}})
}

type addArgs struct {
	Like struct {
		Job      wire.JobKey `thrift:"1"`
		Instance int         `thrift:"2"`
	} `thrift:"3"`
	Count int `thrift:"4"`
}

// addInstances adds them behind the last one that runs, so numbers of killed ones are used again.
func (c *call) addInstances(in addArgs, _ *result) error {
	if in.Count < 1 {
		return fmt.Errorf("count is %d: it must be positive", in.Count)
	}
	v := c.look(in.Like.Job)
	if err := v.changeable(in.Like.Instance); err != nil {
		return err
	}
	next := slices.Max(slices.Collect(maps.Keys(v.running))) + 1
	if err := c.who.CheckInstances(v.Key, next+in.Count); err != nil {
		return err
	}
	return c.propose(core.Event{Scaled: &core.Scaled{Job: v.Key, Instances: next + in.Count, Copies: &core.Copies{Of: in.Like.Instance, First: next}}})
}
