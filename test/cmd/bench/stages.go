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

// underMesos measures the launch of a task on a small Mesos cluster. Its main
// result is the time from the executor's LAUNCH to the scheduler's TASK_RUNNING.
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

func (lt launchTimes) from(a, b string) float64 { return float64(lt[b].Sub(lt[a])) / 1e6 }

// measureLaunch launches tasks one after the other, in turn with cgroups for
// containers, as with Mesos' linux launcher, and without.
func measureLaunch(b *bench) (rows []Row, err error) {
	clusters, err := b.startClusters()
	defer func() {
		for _, l := range clusters {
			err = errors.Join(err, l.close())
		}
	}()
	if err != nil {
		return nil, err
	}
	for i := range clusters {
		rows = append(rows, newRows("ms", []string{dewarRow, cgroupLaunchRow}[i], []string{"from ACCEPT", cgroupLaunchRow + ", from ACCEPT"}[i])...)
	}
	for _, stage := range stages[1:] {
		rows = append(rows, Row{By: "… until " + stage, Unit: "ms"})
	}
	for range b.times {
		var values []float64
		var launches []launchTimes
		for _, l := range clusters {
			c, err := l.timeLaunch()
			if err != nil {
				return nil, err
			}
			launches = append(launches, c)
			values = append(values, c.from(launched, atMaster), c.from(accepted, atMaster))
		}
		for i, stage := range stages[1:] {
			values = append(values, launches[0].from(stages[i], stage))
		}
		for i, v := range values {
			rows[i].Values = append(rows[i].Values, v)
		}
	}
	return rows, nil
}

// cgroupLaunchRow is the row for executors whose containers have cgroups, if that is
// possible.
const cgroupLaunchRow = "dewar, container in groups"

// startClusters returns a cluster without cgroups for containers and, if possible, a
// second one with them. The caller must close the returned clusters even if there is an
// error.
func (b *bench) startClusters() (clusters []*mesosCluster, err error) {
	locations := []cgroup.Location{{}}
	if host, err := cgroup.Detect(); err == nil && host.Mode != cgroup.None && os.Geteuid() == 0 {
		place, err := host.Locate(b.tempDir)
		if err != nil {
			return nil, err
		}
		locations = append(locations, place)
	}
	for _, place := range locations {
		l, err := b.startMesosCluster(place)
		if err != nil {
			return clusters, err
		}
		clusters = append(clusters, l)
	}
	return clusters, nil
}

// timeLaunch launches a task, ends it, and returns the times of the launch.
func (c *mesosCluster) timeLaunch() (launchTimes, error) {
	times := launchTimes{}
	info, err := c.sleeper()
	if err != nil {
		return nil, err
	}
	opened, _, err := inotify.Open(c.b.bin, unix.IN_OPEN) // which is the first step of executing a program
	if err != nil {
		return nil, err
	}
	defer opened.Close() // also ends the goroutine
	seen := make(chan launchTimes, 1)
	go func() { seen <- executions(opened) }()
	if times[accepted], err = c.launch(info); err != nil {
		return nil, err
	}
	if err := c.waitRunning(1); err != nil {
		return nil, err
	}
	times[atMaster] = time.Now()
	maps.Copy(times, <-seen)
	if err := c.killTask(info.TaskID.Value); err != nil {
		return nil, err
	}
	dir, err := c.dir(info.TaskID.Value)
	if err != nil {
		return nil, err
	}
	return times, errors.Join(times.session(dir), times.journal(dir))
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
func (lt launchTimes) session(dir task.Dir) error {
	var uuid string
	return journal.Read(dir.Session(), func(payload []byte) error {
		at, record, err := session.Decode(payload)
		if err != nil {
			return err
		}
		switch r := record.(type) {
		case session.Started:
			lt.record(takenUp, at)
		case session.Subscribed:
			lt.record(subscribed, at)
		case session.Launched:
			lt.record(launched, at)
		case session.Reported:
			var s mesos.TaskStatus
			if err := s.Unmarshal(r.Status); err != nil {
				return err
			}
			if s.GetState() == mesos.TASK_RUNNING && uuid == "" {
				uuid = string(r.UUID)
				lt.record(told, at)
			}
		case session.Acknowledged:
			if string(r.UUID) == uuid {
				lt.record(atAgent, at)
			}
		}
		return nil
	})
}

// journal reads the times from the task's journal.
func (lt launchTimes) journal(dir task.Dir) error {
	return journal.Read(dir.Journal(), func(payload []byte) error {
		e, err := machine.Decode(payload)
		if err != nil {
			return err
		}
		switch r := e.Record.(type) {
		case machine.Created:
			lt.record(supervised, e.At)
		case machine.Forking:
			lt.record(forking, e.At)
		case machine.Started:
			lt.record(started, r.At)
		}
		return nil
	})
}

func (lt launchTimes) record(stage string, at machine.Instant) {
	if lt[stage].IsZero() {
		lt[stage] = time.Unix(0, at.Wall)
	}
}
