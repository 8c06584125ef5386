package thrift

import (
	"net/http"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// Together, these jobs set every field. Several values have no exact equivalent in Aurora.
const (
	serviceFields = `service: true, instances: 2, tier: preferred, priority: 3, contact: a@example.com, metadata: {team: web},
  constraints: {rack: "b, a", host: "limit:2"}, placement: pack, max_task_failures: 4, partition_policy: {delay_secs: 1.5, keep: original},
  update_config: {overlap: true, start_timeout: 3m}, sla_policy: {count: 1, duration: 1500ms}, shutdown_delay: 6s,
  restart_budget: {max_unavailable: 25%}, reschedule_after: 5m`
	everywhereFields = `service: true, instances: all, compatibility: aurora, update_config: {}, sla_policy: {coordinator_url: "http://127.0.0.1:1/", duration: 1m}`
	cronFields       = `cron_schedule: "0 3 1 1 *", cron_timezone: Europe/Berlin, cron_collision_policy: queue, misfire: skip`
)

// createNative creates www/prod/web from a job file, and returns it as stored and as a client reads it.
func (f fixture) createNative(fields string) (task.Job, wire.JobConfiguration) {
	f.Helper()
	if status, text := f.do("deploy", http.MethodPost, "/v1/jobs", `jobs: [{role: www, environment: prod, cluster: c, name: web, `+fields+`,
  task: {resources: {cpu: 1, ram: 65000000}, processes: [{name: p, cmdline: serve}]}}]`); status != http.StatusOK {
		f.Fatal(text)
	}
	return f.newestJob(), f.call("deploy", "getJobSummary", struct{}{}, codeOK).JobSummaries.Items[0].Job
}

// newestJob returns the last configuration of www/prod/web that was submitted.
func (f fixture) newestJob() (job task.Job) {
	f.store.View(func(s *fsm.State) {
		j, newest := s.Jobs["www/prod/web"], 0
		for revision := range j.Configs {
			newest = max(newest, revision)
		}
		job = j.Configs[newest].Job
	})
	return job
}

func (f fixture) startUpdate(config wire.TaskConfig, instances int, settings *task.UpdateConfig) {
	f.Helper()
	f.call("deploy", "startJobUpdate", startArgs{Request: updateRequest{Config: config, Instances: instances, Settings: settingsOf(settings)}}, codeOK)
}

func TestRoundTripKeepsEveryField(t *testing.T) {
	covered := map[string]bool{}
	jobs := map[string]string{"service": serviceFields, "all hosts": everywhereFields, "cron": cronFields}
	ran := 0
	for name, fields := range jobs {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			want, read := f.createNative(fields)
			for field, value := range reflect.ValueOf(want).Fields() {
				covered[field.Name] = covered[field.Name] || !value.IsZero() || field.Tag.Get("json") == "-"
			}
			want.Contact = "b@example.com" // an unchanged job would not be stored
			read.TaskConfig.ContactEmail = want.Contact
			if read.CronSchedule != "" {
				f.call("deploy", "scheduleCronJob", field1[wire.JobConfiguration]{read}, codeOK)
			} else {
				f.startUpdate(read.TaskConfig, want.Instances, want.Update)
			}
			if diff := cmp.Diff(want, f.newestJob()); diff != "" {
				t.Errorf("job (-want +got):\n%s", diff)
			}
			ran++
		})
	}
	if ran < len(jobs) {
		return // -run has selected only some jobs, or one has failed
	}
	for name, isSet := range covered {
		if !isSet {
			t.Errorf("no job in this test sets %s", name)
		}
	}
}

func TestRoundTripAppliesChanges(t *testing.T) {
	f := newFixture(t)
	want, read := f.createNative(serviceFields)
	config := read.TaskConfig
	config.Priority = 0
	config.Constraints[0].Constraint.Limit.Limit = 1
	config.PartitionPolicy.Reschedule = false
	config.SLAPolicy = wire.SLAPolicy{}
	config.SLAPolicy.PercentageSLAPolicy.Percentage = 50
	f.startUpdate(config, 3, want.Update)

	want.Instances = 3
	want.Priority = 0
	want.Constraints = map[string]string{"rack": "b, a", "host": "limit:1"}
	want.PartitionPolicy.Reschedule = false
	want.SLA = &task.SLAPolicy{Percentage: 50}
	if diff := cmp.Diff(want, f.newestJob()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A client that has its own Aurora configuration updates a job. Each field is either kept, or listed
// here as one that such a configuration determines.
func TestAuroraConfigKeepsOtherSettings(t *testing.T) {
	fromAurora := []string{
		"Name", "Role", "Environment", "Cluster", "Instances", "Everywhere", "Service", "Tier", "Priority", "Contact", "Metadata",
		"Constraints", "Placement", "MaxTaskFailures", "PartitionPolicy", "CronSchedule", "CronTimezone", "CronCollision",
		"Misfire", "SLA", "Compatibility", "Task",
		"BatchSize", "BatchSizes", "WaitForBatch", "PauseAfterBatch", "Canary", "AutoPromote", "Watch",
		"MaxPerInstanceFailures", "MaxFailures", "Rollback", "SLAAware", "Pulse",
	}
	f := newFixture(t)
	before, read := f.createNative(serviceFields)
	read.TaskConfig.ExecutorConfig.Data = `{"task": {"processes": [{"name": "p", "cmdline": "serve --new"}]}}`
	f.startUpdate(read.TaskConfig, 2, before.Update)
	after := f.newestJob()
	if !after.IsAurora() {
		t.Fatal("the job was not updated")
	}
	for _, pair := range [][2]any{{before, after}, {*before.Update, *after.Update}} {
		for field, want := range reflect.ValueOf(pair[0]).Fields() {
			got := reflect.ValueOf(pair[1]).FieldByIndex(field.Index)
			switch {
			case slices.Contains(fromAurora, field.Name), field.Tag.Get("json") == "-":
			case want.IsZero():
				t.Errorf("serviceFields does not set %s", field.Name)
			case !reflect.DeepEqual(got.Interface(), want.Interface()):
				t.Errorf(`%s is %v, want %v: tag it aurora:"keep"`, field.Name, got, want)
			}
		}
	}
}
