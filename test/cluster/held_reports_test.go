package cluster_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/view/jobs"
)

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// expectPage checks the text of a page of the web UI.
func (f fixture) expectPage(path string, texts ...string) {
	f.Helper()
	_, body := f.Get(f.Leader().URL + path)
	body = htmlTag.ReplaceAllString(body, "")
	for _, text := range texts {
		if !strings.Contains(body, text) {
			f.Errorf("page %s lacks %q:\n%s", path, text, body)
		}
	}
}

// Every list, count and reason shows what a held revision lacks, and not what its old task occupies.
func TestHeldUpdateIsReported(t *testing.T) {
	needs.Time(t)
	const cause = "no agent fits: not enough CPUs"
	for name, c := range map[string]struct{ job, task string }{
		"plain":      {job: "instances: 2"},
		"every host": {job: "instances: all"},
		"limit":      {job: "instances: 2, constraints: {host: 'limit:1'}"},
		"fixed port": {job: "instances: 2", task: "ports: {admin: 31500}"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Nodes: 1, Hosts: 2}, func(f fixture) {
				service := cluster.Service("")
				if c.task != "" {
					service = cluster.Service("", c.task)
				}
				f.create("web", c.job+", "+service)
				time.Sleep(time.Minute)
				f.Dewar("job", "update", f.JobFile("web", c.job+", "+strings.Replace(service, "cpu: 1,", "cpu: 9,", 1)))
				time.Sleep(time.Minute)
				for _, command := range []string{"job list", "job status web", "job status web/1", "job why web", "update status web", "update list"} {
					f.expect(0, command, cause)
				}
				f.expect(0, "job list", "2 running, 1 pending")
				f.expect(0, "job status web/1", "2 running, 1 pending", "pending    revision 2 on instance 0")
				if status := f.Dewar("job", "status", "web"); strings.Contains(status, "running    revision") {
					f.Errorf("the status has a revision that runs nowhere:\n%s", status)
				}
				f.expect(0, "job list --json", `"tasks":{"PENDING":1,"RUNNING":1}`, `"state":"UPDATING"`, "waiting for a host")
				f.expectPage("/", cause, "2 running, 1 pending", "2 instances running", "1 instance pending", "0 instances not ready")
				f.expectPage("/jobs/"+web, cause, "2 running, 1 pending")

				f.Dewar("update", "pause", "web")
				f.expect(0, "job list", cause)
				f.Dewar("update", "resume", "web")
				failure := f.awaitUpdate(web).Failures[0].Message
				if _, reason, _ := strings.Cut(failure, " fit"); !strings.Contains(reason, ": not enough CPUs") || strings.Contains(reason, "limit") {
					f.Errorf("the update failed with %q", failure)
				}
				f.expect(0, "job list", "2 running  ", "not enough CPUs")
			})
		})
	}
}

// Only a few jobs get a cause, because each costs a search of all agents.
func TestHeldUpdatesDoNotHideCauseOfPendingJob(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		for i := range jobs.MaxExplainedJobs {
			name := fmt.Sprint("held", i)
			f.create(name, checked("instances: 1", "0.2", "v1"))
			f.Dewar("job", "update", f.JobFile(name, checked("instances: 1", "9", "v2")))
		}
		f.Dewar("job", "create", f.JobFile("web", strings.Replace(cluster.Service(""), "ram: 64MB", "ram: 9GB", 1)))
		time.Sleep(time.Minute)
		f.expect(0, "job list", "not enough memory")
		f.expectPage("/", "not enough memory")
	})
}

func TestReasonOfUpdateIsShownAsGiven(t *testing.T) {
	const reason = "web exited with status 0: check web/up is unhealthy"
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", cluster.Service("v1"))
		f.Dewar("job", "update", "--reason", reason, f.JobFile("web", cluster.Service("v2")))
		f.expect(0, "update status web", reason)
		f.expect(0, "update list", reason)
		f.expectPage("/jobs/"+web, reason)
	})
}

// Hosts could take this revision, but not beside the old tasks.
func TestOverlapWithoutCapacityIsReported(t *testing.T) {
	run(t, cluster.Config{Nodes: 1, Hosts: 1}, func(f fixture) {
		const job = "instances: 1, update_config: {overlap: true}"
		f.create("web", checked(job, "3", "v1"))
		f.Dewar("job", "update", f.JobFile("web", checked(job, "3", "v2")))
		time.Sleep(time.Minute)
		f.expect(0, "job list", "1 running, 1 pending", "no agent fits: not enough CPUs")
		f.expectPage("/", "1 instance running", "1 instance pending", "no agent fits: not enough CPUs")
	})
}

// With storage, the update waits for a larger reservation, and creates no task.
func TestUnreservableUpdateIsReported(t *testing.T) {
	const cause = "CPUs: 8 needed"
	run(t, cluster.Config{Nodes: 1, Hosts: 1}, func(f fixture) {
		service := cluster.Service("", withData)
		f.create("web", service)
		f.Dewar("job", "update", f.JobFile("web", strings.Replace(service, "cpu: 1,", "cpu: 9,", 1)))
		time.Sleep(time.Minute)
		for _, command := range []string{"job list", "update status web", "update list"} {
			f.expect(0, command, cause)
		}
		f.expectPage("/", cause)
		f.awaitUpdate(web)
		f.expect(0, "job list", "rolled back: ", cause)
	})
}
