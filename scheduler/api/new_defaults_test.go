package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// jobWithNewDefaults returns a job file that takes a new behavior, and a new value for its first process.
func jobWithNewDefaults(name, jobFields, taskFields string) string {
	return fmt.Sprintf(`jobs: [{role: www, environment: prod, cluster: default, name: %s, %s task: {%s
		resources: {cpu: 1, ram: 1GB}, image: /images/app, processes: [
			{name: omits, check: {http: {port: 80}}},
			{name: sets, stop_to: group}]}}]`, name, jobFields, taskFields)
}

func readJob(t *testing.T, text string) *task.Job {
	t.Helper()
	f, err := file.Parse("job.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	contents, err := f.Jobs(nil)
	if err != nil {
		t.Fatal(err)
	}
	return contents.Entries[0].Job
}

func (f *fixture) client() *client.Client { return &client.Client{URLs: []string{f.url}} }

func (f *fixture) describeDefaults(name string) (description string) {
	f.store.View(func(state *fsm.State) {
		t := state.Jobs[fsm.Key("www/prod/"+name)].CurrentJob().Task
		description = fmt.Sprintln(t.Behaviors, t.Processes[0].StopTo, t.Processes[1].StopTo)
	})
	return strings.TrimSpace(description)
}

// A job gets the same defaults whether its file is posted, or read by a client that sends all fields.
func TestNewDefaults(t *testing.T) {
	const want = "[follow_redirects private_data signal_leftovers] main group"
	f := newFixture(t, service.Config{})
	f.mustDo("POST", "/v1/jobs", jobWithNewDefaults("posted", "", ""), nil)
	job := readJob(t, jobWithNewDefaults("read", "service: true,", ""))
	if _, err := f.client().CreateJob(t.Context(), job); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"posted", "read"} {
		if got := f.describeDefaults(name); got != want {
			t.Errorf("job %s: got %s, want %s", name, got, want)
		}
	}
	if diff, err := f.client().DiffJob(t.Context(), job); err != nil || len(diff.Lines) > 0 {
		t.Errorf("the diff of the same file is %+v, %v", diff, err)
	}
}

// A job of 0.15 keeps its defaults until it is deployed again. For a batch job, they are no
// reason to do that.
func TestUnchangedFileAfterUpgrade(t *testing.T) {
	f := newFixture(t, service.Config{})
	named := []string{
		`task.behaviors: nothing → ["follow_redirects","private_data","signal_leftovers"] (new default)`,
		`task.processes[omits].stop_to: "group" → "main" (new default)`,
	}
	for name, c := range map[string]struct {
		fields string
		diff   []string
	}{
		"service": {"service: true,", named},
		"cron":    {"cron_schedule: '@yearly', cron_collision_policy: kill,", named},
		"batch":   {"", nil},
	} {
		job := readJob(t, jobWithNewDefaults(name, c.fields, ""))
		f.propose(fsm.Event{Created: &fsm.Created{Job: *job}})
		diff, err := f.client().DiffJob(t.Context(), job)
		if err != nil || !slices.Equal(diff.Lines, c.diff) {
			t.Errorf("%s: got the diff %+v, %v; want %q", name, diff, err, c.diff)
		}
		if got := f.describeDefaults(name); got != "[] group group" {
			t.Errorf("%s: the stored job has %s", name, got)
		}
	}
}

func TestDefaultCollisionPolicy(t *testing.T) {
	for _, test := range []struct {
		fields string
		want   task.Collision
	}{
		{"", task.CollisionQueue},
		{"cron_collision_policy: kill,", task.CollisionKill},
		{"cron_collision_policy: KILL_EXISTING,", task.CollisionKill},
		{"compatibility: aurora,", task.CollisionKill},
	} {
		f := newFixture(t, service.Config{})
		fields := "cron_schedule: '@yearly', " + test.fields
		f.mustDo("POST", "/v1/jobs", jobWithNewDefaults("posted", fields, ""), nil)
		if _, err := f.client().CreateJob(t.Context(), readJob(t, jobWithNewDefaults("read", fields, ""))); err != nil {
			t.Fatal(err)
		}
		f.store.View(func(state *fsm.State) {
			for key, job := range state.Jobs {
				if got := job.CurrentJob().CronCollision; got != test.want {
					t.Errorf("fields %q: %s has the policy %s, want %s", test.fields, key, got, test.want)
				}
			}
		})
	}
}
