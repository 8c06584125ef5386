package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// mesosCluster is a small Mesos cluster whose single agent runs Dewar's tasks.
type mesosCluster struct {
	*framework
	b       *bench
	cluster *minimesos.Cluster
	groups  cgroup.Location // parent of the containers' cgroups; zero: they have none
	n       int
}

// startMesosCluster starts a cluster. Its containers get their own cgroups below groups,
// unless that is zero.
func (b *bench) startMesosCluster(groups cgroup.Location) (l *mesosCluster, err error) {
	dir, err := b.dir()
	if err != nil {
		return nil, err
	}
	l = &mesosCluster{b: b, groups: groups}
	c := minimesos.Config{Dir: dir}
	c.Master.AllocationInterval = 20 * time.Millisecond
	c.Agent.Resources = []mesos.Resource{scalar("cpus", 1000), scalar("mem", 100_000)}
	c.Agent.Cgroup = cgroupmgr.Group{Unified: groups.Unified, V1: groups.V1}
	mark, value, _ := strings.Cut(b.markerEnv, "=")
	c.Agent.Environment = map[string]string{mark: value}
	if groups.Mode != "" {
		if err := cgroup.Open(groups).All().CreateIfMissing(); err != nil {
			return nil, err
		}
	}
	if l.cluster, err = minimesos.Start(c); err == nil {
		l.framework, err = subscribe(l.cluster.Master())
	}
	if err != nil {
		return nil, errors.Join(err, l.close())
	}
	return l, nil
}

// close ends everything that runs in the cluster.
func (c *mesosCluster) close() error {
	var errs []error
	if c.framework != nil {
		_ = c.leave() // the error only says that the stream has ended
	}
	if c.cluster != nil {
		errs = append(errs, c.cluster.Close())
	}
	if c.groups.Mode != "" {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		errs = append(errs, cgroup.Open(c.groups).Remove(ctx))
	}
	return errors.Join(errs...)
}

func scalar(name string, value float64) mesos.Resource {
	kind := mesos.SCALAR
	return mesos.Resource{Name: name, Type: &kind, Scalar: &mesos.Value_Scalar{Value: value}}
}

// name returns the ID of the nth task.
func (c *mesosCluster) name(n int) string { return fmt.Sprintf("t%d", n) }

// sleeper returns a task with one process without checks and with its own executor.
func (c *mesosCluster) sleeper() (mesos.TaskInfo, error) {
	c.n++
	p, t := task.DefaultProcess(), task.DefaultTask()
	p.Name, p.Cmdline = "sleeper", "exec sleep 3600"
	t.Name, t.Processes = c.name(c.n), []task.Process{p}
	t.FillIn()
	data, err := task.Assignment{Task: t}.Encode()
	no, program := false, filepath.Join(c.b.bin, "dewar-shim")
	return mesos.TaskInfo{
		Name: t.Name, TaskID: mesos.TaskID{Value: t.Name}, Data: data,
		Resources: []mesos.Resource{scalar("cpus", 0.1), scalar("mem", 64)}, // one resource of each kind, so that the rest is offered again in one piece
		Executor: &mesos.ExecutorInfo{
			Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: "x-" + t.Name},
			Command: &mesos.CommandInfo{
				Shell: &no, Value: &program, Arguments: []string{"dewar-shim", "--", filepath.Join(c.b.bin, "dewar-executor")},
			},
		},
	}, err
}

// dir returns a task's directory, which is that of its container.
func (c *mesosCluster) dir(id string) (task.Dir, error) {
	pattern := filepath.Join(c.cluster.WorkDir(0), "slaves/*/frameworks/*/executors/x-"+id+"/runs/latest")
	found, err := filepath.Glob(pattern)
	if err != nil || len(found) != 1 {
		return "", fmt.Errorf("find the directory of task %s: %d paths match %s", id, len(found), pattern)
	}
	dir, err := os.Readlink(found[0])
	return task.Dir(dir), err
}
