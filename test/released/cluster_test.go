package released

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// cluster is a dewar local.
type cluster struct {
	*workspace
	client *client.Client
	local  *exec.Cmd
}

func startCluster(t *testing.T, bin string) system {
	address := ports.Address(t)
	c := cluster{workspace: newWorkspace(t, bin)}
	c.env = append(c.env, "DEWAR_SCHEDULER=http://"+address)
	c.client = &client.Client{URLs: []string{"http://" + address}, RetryTimeout: wait.DefaultTimeout}
	c.local = c.command(context.Background(), "local", "--agents", "1", "--dir", c.path("cluster"), "--listen", address)
	c.local.Stderr = t.Output()
	c.local.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := c.local.Start(); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the agent", func() bool {
		_, output := c.dewar("cluster", "agents")
		return strings.Contains(output, "agent1")
	})
	return c
}

func (c cluster) stop() {
	if err := c.local.Process.Signal(syscall.SIGTERM); err != nil {
		c.t.Error(err)
	}
	if err := c.local.Wait(); err != nil {
		c.t.Errorf("%s: %v", c.local, err)
	}
}

// jobs returns all jobs, and the tasks of each.
func (c cluster) jobs() ([]v1.Job, map[string][]v1.Task) {
	jobs, err := c.client.ListJobs(c.t.Context(), "")
	if err != nil {
		c.t.Fatal(err)
	}
	all, err := c.client.ListTasks(c.t.Context(), client.TaskFilter{})
	if err != nil {
		c.t.Fatal(err)
	}
	tasks := map[string][]v1.Task{}
	for _, t := range all {
		tasks[t.Job] = append(tasks[t.Job], t)
	}
	return jobs, tasks
}

func isActive(t v1.Task) bool { return fsm.Status(t.Status).Active() }

func (c cluster) settle() workloads {
	return c.awaitWorkloads(func() (servers int, err error) {
		// A rollout can start tasks until it ends, so the tasks are read after that.
		if err := c.checkNoRollout(); err != nil {
			return 0, err
		}
		jobs, tasks := c.jobs()
		for _, job := range jobs {
			for _, t := range tasks[job.Key] {
				if job.Service && t.Status == string(fsm.TaskRunning) {
					servers++
				} else if isActive(t) {
					return 0, fmt.Errorf("%s is %s", t.ID, t.Status)
				}
			}
		}
		return servers, nil
	})
}

// checkNoRollout returns an error while a job is being updated or restarted, or its status is stale.
func (c cluster) checkNoRollout() error {
	jobs, err := c.client.ListJobs(c.t.Context(), "")
	if err != nil {
		return err
	}
	for _, job := range jobs {
		status, err := c.client.JobStatus(c.t.Context(), job.Key)
		if err != nil {
			return err
		}
		if status.Rolling != "" || status.Stale != nil {
			return fmt.Errorf("%s is changing or stale: %+v", job.Key, status)
		}
	}
	return nil
}
