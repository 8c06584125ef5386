package cluster_test

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

// The result of a failing readiness check appears wherever the failure does.
func TestReadinessResultIsShown(t *testing.T) {
	const cause = "check web/readiness is failing: no response"
	run(t, cluster.Config{}, func(f fixture) {
		broken := "update_config: {start_timeout: 30s}, " + cluster.Service("ready=never")
		f.create("api", cluster.Service(""))
		for _, name := range []string{"api", "web"} { // an update, and a new job
			key := "www/prod/" + name
			if output, status := f.TryDewar("job", "run", f.JobFile(name, broken)); status == 0 || !strings.Contains(output, cause) {
				f.Errorf("job run of %s exited with status %d, want a failure and %q in:\n%s", key, status, cause, output)
			}
			f.expect(0, "job why "+key, cause)
			f.expect(0, "job list "+key, cause)
			if _, page := f.Get(f.Nodes[0].URL + "/jobs/" + key); !strings.Contains(page, cause) {
				f.Errorf("the page of %s lacks %q:\n%s", key, cause, page)
			}
		}
		f.expect(0, "update status www/prod/api", cause)
		f.expect(0, "job status "+web, cause)
	})
}

func TestWhyLimitsPreviousTasks(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("batch", "instances: 3, max_task_failures: 5, "+taskOf("cpu: 0.1", "cmdline: work exit=1s")))
		time.Sleep(10 * time.Minute)
		for key, want := range map[string]int{"www/prod/batch": 3, "www/prod/batch/1": 4} {
			if output := f.Dewar("job", "why", key); strings.Count(output, "previous task www") != want {
				f.Errorf("job why %s does not list %d previous tasks:\n%s", key, want, output)
			}
		}
	})
}

// A restore from before a task's launch replaces the task, with a reason that is stored as a code.
func TestMessageCodesAreReworded(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		backup := filepath.Join(f.Dir, "backup")
		f.Dewar("cluster", "drain", "host1")
		f.Dewar("job", "create", f.JobFile("web", serviceOf(1, "cmdline: serve")))
		f.Dewar("cluster", "backup", backup)
		f.Dewar("cluster", "activate", "host1")
		f.awaitRunning(web, 1)
		f.StopMaster()
		f.Dewar("cluster", "restore", "--yes", backup)
		cursor := must(f.Client.JobStatus(f.Context(), web)).Cursor
		f.StartMaster()
		time.Sleep(time.Minute)

		client := *f.HTTP
		client.Timeout = time.Second // ends the event stream
		const query = `[1,"getTasksStatus",1,1,{"1":{"rec":{}}}]`
		thrift := must(f.HTTP.Post(f.Nodes[0].URL+"/api", "application/vnd.apache.thrift.json", strings.NewReader(query)))
		defer thrift.Body.Close()
		stream := must(client.Get(f.Nodes[0].URL + "/v1/events?after=" + cursor))
		defer stream.Body.Close()
		events, _ := io.ReadAll(stream.Body)
		for _, view := range []string{string(events), string(must(io.ReadAll(thrift.Body))), f.Dewar("job", "history", web)} {
			if strings.Contains(view, "no_assignment") || !strings.Contains(view, "no record of its launch") {
				f.Errorf("the reason is not given in words:\n%s", view)
			}
		}
	})
}
