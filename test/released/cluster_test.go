package released

import (
	"context"
	"fmt"
	"hash/crc32"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// TestSameCommandsOnCluster compares the last release with the tree, on dewar local.
func TestSameCommandsOnCluster(t *testing.T) {
	needs.Time(t)
	const (
		service  = "www/prod/web|www/prod/api"
		job      = service + "|www/batch/migrate|www/batch/report"
		services = "www/prod/*"
		pattern  = services + "|www/batch/*|www/*/*"
	)
	compareSequences(t, scenario{
		start: startCluster,
		first: "job run jobs.yaml --bind version=1",
		changes: []string{
			"job run --atomic|--keep-scale|--rerun| jobs.yaml --bind version=1|version=2|version=broken|version=broken-api",
			"job create|update --wait| jobs.yaml --bind version=1|version=2 " + service,
			"job stop --wait| " + service,
			"job stop --wait| " + job + "|www/prod/web/0|" + pattern,
			"job start --wait| " + service + "|" + services,
			"job restart --wait| " + job + "|www/prod/web/1",
			"job restart --wait| " + services + "|" + pattern,
			"job scale --wait| " + service + "|" + services + " 0|1|2|3",
			"job stop www/prod/web; job scale www/prod/web 1|2|3; job start --wait| www/prod/web",
			"job revert --wait| " + service,
			"job rm " + job,
			"cron start --wait www/batch/report",
			"cron pause|resume www/batch/report",
			passDays,
			"job stop " + job + ";" + passDays,
			"job stop " + service + ";" + passDays + "; job restart|restart|start|status " + services + "|www/*/*",
		},
		queries: []string{
			"job wait --ready " + service + "|" + services + "|" + services,
			"job wait www/batch/migrate|www/batch/report|www/batch/*",
			"job status|why " + job + "|" + pattern,
			"job diff jobs.yaml --bind version=1",
		},
		script: []scriptLine{
			{"job run --atomic jobs.yaml --bind version=1", "api/0@1 migrate@1 web/0@1 web/1@1"},
			{"job run --atomic jobs.yaml --bind version=broken-api", "api/0@1 migrate@broken-api web/0@1 web/0@broken-api web/1@1 web/1@broken-api"},
			{"job run --atomic jobs.yaml --bind version=2", "api/0@2 migrate@2 web/0@2 web/1@2"},
			{"job revert --wait www/prod/web", "web/0@1 web/1@1"},

			// A pattern includes a job that was stopped a moment ago.
			{"job stop --wait www/prod/api", ""},
			{"job wait --ready www/prod/*", ""},
			{"job restart --wait www/prod/*", "api/0@2 web/0@1 web/1@1"},
			{"job stop --wait www/prod/api", ""},
			{"job scale www/prod/* 2", "api/1@2"},
		},
	}, 4, 30)
}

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

// passDays restores a backup whose times are earlier, and waits until the tasks of the jobs that
// are neither running nor scheduled have expired.
func (c cluster) passDays() {
	c.mustRun("cluster", "backup", "backup")
	c.write("backup", backdate(c.t, c.read("backup")))
	c.mustRun("cluster", "restore", "--yes", "backup")
	wait.Until(c.t, "old tasks to expire", func() bool {
		jobs, tasks := c.jobs()
		return !slices.ContainsFunc(jobs, func(job v1.Job) bool {
			isScheduled := job.Cron != "" && job.CronHeld != v1.CronKilled
			return !isScheduled && len(tasks[job.Key]) > 0 && !slices.ContainsFunc(tasks[job.Key], isActive)
		})
	})
}

var (
	backupDate     = regexp.MustCompile(`"2\d{3}-\d\d-\d\dT`)
	backupChecksum = regexp.MustCompile(`"[0-9a-f]{8}"`)
)

// backdate moves all times in a backup daysPerStep days into the past.
func backdate(t *testing.T, backup string) string {
	const layout = `"2006-01-02T`
	lines := slices.Collect(strings.Lines(backup))
	trailer := lines[len(lines)-1]
	body := backupDate.ReplaceAllStringFunc(strings.TrimSuffix(backup, trailer), func(text string) string {
		date, err := time.Parse(layout, text)
		if err != nil {
			t.Fatal(err)
		}
		return date.AddDate(0, 0, -daysPerStep).Format(layout)
	})
	checksum := crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli))
	return body + backupChecksum.ReplaceAllString(trailer, fmt.Sprintf(`"%08x"`, checksum))
}
