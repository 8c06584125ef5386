package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
)

func jobWithKey(jobFields, value string) string {
	return fmt.Sprintf(`jobs: [{role: www, environment: prod, name: web, %s,
		task: {resources: {cpu: 1, ram: 1GB}, processes: [{name: p, cmdline: serve, env: {KEY: %s}}]}}]`, jobFields, value)
}

// Values are shown only if both clients have listed the variables from an env_file.
func TestRevisionOfUnknownOrigin(t *testing.T) {
	const schedule = "cron_schedule: 0 0 1 7 *"
	for _, tt := range []struct{ names, want string }{
		{"x-dewar-env-file-names: []", `"a" → "b"`},
		{"x-dewar-env-file-names: null", `"xxxxx" → "xxxxx"`},
		{"", `"xxxxx" → "xxxxx"`},
	} {
		f := newFixture(t, service.Config{Store: openStore(t, store.Config{})})
		f.mustDo("POST", "/v1/jobs", jobWithKey(schedule, "a")+"\n"+tt.names, nil)
		job := readJob(t, jobWithKey(schedule, "b"))
		job.EnvFileNames = []string{}
		if _, err := f.client().UpdateJob(t.Context(), job, client.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		list, err := f.client().DiffRevisions(t.Context(), "www/prod/web")
		if err != nil {
			t.Fatal(err)
		}
		want := []string{"task.processes[p].env.KEY: " + tt.want}
		if got := list.Revisions[0].Diff.Lines; !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", tt.names, got, want)
		}
	}
}

func TestEnvFileNamesAreNoChange(t *testing.T) {
	f := newFixture(t, service.Config{Store: openStore(t, store.Config{})})
	job := readJob(t, jobWithKey("service: true", "a"))
	job.EnvFileNames = []string{"KEY"}
	if _, err := f.client().CreateJob(t.Context(), job); err != nil {
		t.Fatal(err)
	}
	job.EnvFileNames = []string{}
	if diff, err := f.client().DiffJob(t.Context(), job); err != nil || len(diff.Lines) > 0 || !diff.KeepsTasks {
		t.Errorf("got the diff %+v, %v; want an empty one", diff, err)
	}
	if done, err := f.client().UpdateJob(t.Context(), job, client.UpdateOptions{}); err != nil || !done.Unchanged {
		t.Errorf("got the update %+v, %v; want no change", done, err)
	}
	config, err := f.client().JobConfig(t.Context(), "www/prod/web")
	if err != nil || strings.Count(string(config), "KEY") != 1 {
		t.Errorf("got the configuration %s, %v; want KEY only in env", config, err)
	}
}
