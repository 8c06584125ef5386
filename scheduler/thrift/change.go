package thrift

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

func (c *call) createJob(in field1[wire.JobConfiguration], _ *result) error {
	if in.Value.CronSchedule != "" {
		return errors.New("the job has a cronSchedule; use scheduleCronJob")
	}
	config, err := c.importJob(in.Value)
	if err != nil {
		return err
	}
	return c.propose(fsm.Event{Created: &fsm.Created{Job: config.Job, Ports: config.Ports, Origin: config.Origin}})
}

func (c *call) scheduleCronJob(in field1[wire.JobConfiguration], _ *result) error {
	if in.Value.CronSchedule == "" {
		return errors.New("the job has no cronSchedule; set one, or use createJob")
	}
	config, err := c.importJob(in.Value)
	if err != nil {
		return err
	}
	return c.propose(fsm.Event{Updated: &fsm.Updated{Job: config.Job, Ports: config.Ports, Origin: config.Origin}})
}

func (c *call) replaceCronTemplate(in field1[wire.JobConfiguration], out *result) error {
	if err := c.requireCronJob(cmp.Or(in.Value.Key, in.Value.TaskConfig.Job)); err != nil {
		return err
	}
	return c.scheduleCronJob(in, out)
}

func (c *call) requireCronJob(key wire.JobKey) error {
	if !c.viewJob(key).isCron() {
		return fmt.Errorf("job %s has no cron schedule", task.Quote(key.String()))
	}
	return nil
}

type cronArgs struct {
	Job wire.JobKey `thrift:"4"`
}

func (c *call) descheduleCronJob(in cronArgs, _ *result) error {
	if err := c.requireCronJob(in.Job); err != nil {
		c.addDetail("%v", err)
		return nil
	}
	return c.propose(fsm.Event{Killed: &fsm.Killed{Job: coreKey(in.Job), OnlySchedule: true}})
}

func (c *call) startCronJob(in cronArgs, _ *result) error {
	if err := c.requireCronJob(in.Job); err != nil {
		return err
	}
	return c.propose(fsm.Event{CronControlled: &fsm.CronControlled{Job: coreKey(in.Job), Action: fsm.CronStart}})
}

type restartArgs struct {
	Instances []int       `thrift:"3,set"`
	Job       wire.JobKey `thrift:"5"`
}

// restartShards restarts all named instances at once, because Aurora clients do their own
// batching.
func (c *call) restartShards(in restartArgs, _ *result) error {
	if len(in.Instances) == 0 {
		return errors.New("no instances specified")
	}
	if err := c.viewJob(in.Job).checkMutable(in.Instances...); err != nil {
		return err
	}
	return c.propose(fsm.Event{Restarted: &fsm.Restarted{Job: coreKey(in.Job), Instances: in.Instances, AtOnce: fsm.MaxInstances}})
}

// checkMutable returns an error unless the instances are active and no update is in progress.
func (v jobView) checkMutable(instances ...int) error {
	for _, i := range instances {
		if v.running[i] == 0 {
			return fmt.Errorf("the job has no active instance %d", i)
		}
	}
	return v.checkNotUpdating()
}

type killArgs struct {
	Job       wire.JobKey `thrift:"4"`
	Instances []int       `thrift:"5,set"`
	Message   string      `thrift:"6"`
}

// killTasks always lists the instances explicitly, so that a cron job keeps its schedule.
func (c *call) killTasks(in killArgs, _ *result) error {
	if in.Job == (wire.JobKey{}) {
		return errors.New("no job specified")
	}
	v, selected := c.viewJob(in.Job), setFilter(in.Instances)
	if err := v.checkNotUpdating(); err != nil {
		return err
	}
	instances := slices.DeleteFunc(slices.Sorted(maps.Keys(v.running)), func(i int) bool { return !selected(i) })
	if len(instances) == 0 {
		c.addDetail("no tasks to kill")
		return nil
	}
	return c.propose(fsm.Event{Killed: &fsm.Killed{Job: v.Key, Instances: instances, Reason: truncateReason(in.Message)}})
}

type addArgs struct {
	Like struct {
		Job      wire.JobKey `thrift:"1"`
		Instance int         `thrift:"2"`
	} `thrift:"3"`
	Count int `thrift:"4"`
}

// addInstances adds instances after the last active one, reusing the numbers of killed
// instances.
func (c *call) addInstances(in addArgs, _ *result) error {
	if in.Count < 1 {
		return fmt.Errorf("invalid count %d: must be positive", in.Count)
	}
	v := c.viewJob(in.Like.Job)
	if err := v.checkMutable(in.Like.Instance); err != nil {
		return err
	}
	next := slices.Max(slices.Collect(maps.Keys(v.running))) + 1
	if err := c.svc.CheckInstanceCount(v.Key, next+in.Count); err != nil {
		return err
	}
	return c.propose(fsm.Event{Scaled: &fsm.Scaled{Job: v.Key, Instances: next + in.Count, Copies: &fsm.Copies{Of: in.Like.Instance, First: next}}})
}
