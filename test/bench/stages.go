package main

import (
	"context"
	"errors"
	"maps"
	"os"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// underMesos measures the launch of a task on a small Mesos cluster. The promise is
// about the time from the executor's LAUNCH to the scheduler's TASK_RUNNING.
const underMesos = "LAUNCH to TASK_RUNNING"

// These are the stages of a launch, in order. The time of each begins at the previous
// one.
const (
	accepted        = "ACCEPT"
	shimBegun       = "the shim is executed"
	supervisorBegun = "the executor is executed"
	takenUp         = "the executor works"
	subscribed      = "SUBSCRIBED"
	launched        = "LAUNCH"
	supervised      = "the supervisor works"
	forking         = "a run is due"
	started         = "the command is executed"
	told            = "TASK_RUNNING is sent"
	atAgent         = "the agent has it"
	atMaster        = "the scheduler has it"
)

var stages = []string{accepted, shimBegun, supervisorBegun, takenUp, subscribed, launched, supervised, forking, started, told, atAgent, atMaster}

// launchTimes is the wall-clock time at which a launch reached each stage.
type launchTimes map[string]time.Time

func (c launchTimes) from(a, b string) float64 { return float64(c[b].Sub(c[a])) / 1e6 }

// measureLaunch launches tasks one after the other, in turn with control groups for
// containers, as with Mesos' linux launcher, and without.
func measureLaunch(b *bench) (rows []Row, err error) {
	lands, err := b.bothKinds()
	defer func() {
		for _, l := range lands {
			err = errors.Join(err, l.close())
		}
	}()
	if err != nil {
		return nil, err
	}
	for i := range lands {
		rows = append(rows, newRows("ms", []string{ours, contained}[i], []string{"from ACCEPT", contained + ", from ACCEPT"}[i])...)
	}
	for _, stage := range stages[1:] {
		rows = append(rows, Row{By: "… until " + stage, Unit: "ms"})
	}
	for range b.times {
		var values []float64
		var courses []launchTimes
		for _, l := range lands {
			c, err := l.courseOf()
			if err != nil {
				return nil, err
			}
			courses = append(courses, c)
			values = append(values, c.from(launched, atMaster), c.from(accepted, atMaster))
		}
		for i, stage := range stages[1:] {
			values = append(values, courses[0].from(stages[i], stage))
		}
		for i, v := range values {
			rows[i].Values = append(rows[i].Values, v)
		}
	}
	return rows, nil
}

// contained is the row for executors whose containers have control groups, if that is
// possible.
const contained = "dewar, container in groups"

// bothKinds returns a land without control groups for containers and, if possible, a
// second one with them. The caller must close the returned lands even if there is an
// error.
func (b *bench) bothKinds() (lands []*mesosCluster, err error) {
	places := []cgroup.Place{{}}
	if host, err := cgroup.Look(); err == nil && host.Mode != cgroup.None && os.Geteuid() == 0 {
		place, err := host.Place(b.place)
		if err != nil {
			return nil, err
		}
		places = append(places, place)
	}
	for _, place := range places {
		l, err := b.found(place)
		if err != nil {
			return lands, err
		}
		lands = append(lands, l)
	}
	return lands, nil
}

// courseOf launches a task, ends it, and returns the times of the launch.
func (l *mesosCluster) courseOf() (launchTimes, error) {
	c := launchTimes{}
	info, err := l.sleeper()
	if err != nil {
		return nil, err
	}
	opened, _, err := inotify.Open(l.b.bin, unix.IN_OPEN) // which is the first step of executing a program
	if err != nil {
		return nil, err
	}
	defer opened.Close() // also ends the goroutine
	seen := make(chan launchTimes, 1)
	go func() { seen <- executions(opened) }()
	if c[accepted], err = l.launch(info); err != nil {
		return nil, err
	}
	if err := l.running(1); err != nil {
		return nil, err
	}
	c[atMaster] = time.Now()
	maps.Copy(c, <-seen)
	if err := l.end(info.TaskID.Value); err != nil {
		return nil, err
	}
	dir, err := l.dir(info.TaskID.Value)
	if err != nil {
		return nil, err
	}
	return c, errors.Join(c.session(dir), c.journal(dir))
}

// executions returns when the shim and the supervisor are executed.
func executions(opened *inotify.Watcher) launchTimes {
	stageOf := map[string]string{"dewar-shim": shimBegun, "dewar-executor": supervisorBegun}
	c := launchTimes{}
	for c[supervisorBegun].IsZero() {
		events, err := opened.Wait(context.Background(), time.Time{})
		if err != nil {
			break // the caller has closed it
		}
		now := time.Now()
		for _, e := range events {
			if stage := stageOf[e.Name]; stage != "" && c[stage].IsZero() {
				c[stage] = now
			}
		}
	}
	return c
}

// session reads the times of the session between supervisor and agent.
func (c launchTimes) session(dir task.Dir) error {
	var uuid string
	return journal.Read(dir.Session(), func(payload []byte) error {
		at, record, err := session.Decode(payload)
		if err != nil {
			return err
		}
		switch r := record.(type) {
		case session.TakenUp:
			c.note(takenUp, at)
		case session.Subscribed:
			c.note(subscribed, at)
		case session.Launched:
			c.note(launched, at)
		case session.Reported:
			var s mesos.TaskStatus
			if err := s.Unmarshal(r.Status); err != nil {
				return err
			}
			if s.GetState() == mesos.TASK_RUNNING && uuid == "" {
				uuid = string(r.UUID)
				c.note(told, at)
			}
		case session.Acknowledged:
			if string(r.UUID) == uuid {
				c.note(atAgent, at)
			}
		}
		return nil
	})
}

// journal reads the times from the task's journal.
func (c launchTimes) journal(dir task.Dir) error {
	return journal.Read(dir.Journal(), func(payload []byte) error {
		e, err := machine.Decode(payload)
		if err != nil {
			return err
		}
		switch r := e.Record.(type) {
		case machine.Created:
			c.note(supervised, e.At)
		case machine.Forking:
			c.note(forking, e.At)
		case machine.Started:
			c.note(started, r.At)
		}
		return nil
	})
}

func (c launchTimes) note(stage string, at machine.Instant) {
	if c[stage].IsZero() {
		c[stage] = time.Unix(0, at.Wall)
	}
}
