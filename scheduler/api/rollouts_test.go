package api

import (
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/jobs"
)

func versionedJob(version, settings string) string {
	return `jobs: [{role: www, environment: prod, cluster: c, name: web, service: true, instances: 2, update_config: {` + settings + `},
  task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: app, cmdline: serve ` + version + `}]}}]`
}

// newUpdatingService has two ready instances of revision 1, and has begun to update them.
func newUpdatingService(t *testing.T, settings string) *fixture {
	f := newFixture(t, service.Config{})
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.mustDo(http.MethodPost, "/v1/jobs", versionedJob("v1", settings), nil)
	f.reportHealth(0, fsm.TaskRunning, readySummary)
	f.reportHealth(1, fsm.TaskRunning, readySummary)
	f.mustDo(http.MethodPost, webPath+"/update", versionedJob("v2", settings), nil)
	return f
}

func TestViewsShowTheRevisionsThatRun(t *testing.T) {
	const settings = "batch_size: 2"
	f := newUpdatingService(t, settings)
	f.mustDo(http.MethodPost, webPath+"/update/abort", "{}", nil)
	for _, i := range f.jobStatus().Each {
		f.propose(fsm.Event{Reported: &fsm.Reported{Task: i.Task.ID, Status: fsm.TaskKilled}})
	}
	status := f.jobStatus()
	if got, want := jobs.Status(&status, time.Now()), "revision 2 on instances 0-1"; !strings.Contains(got, want) {
		t.Errorf("the status has no %q:\n%s", want, got)
	}
	for version, want := range map[string]string{"v1": "revision 2, which differs from the file", "v2": "revision 2, which matches the file"} {
		var diff v1.Diff
		f.mustDo(http.MethodPost, webPath+"/diff", versionedJob(version, settings), &diff)
		if got := jobs.Diff(&diff); !strings.Contains(got, want) {
			t.Errorf("the diff against %s has no %q:\n%s", version, want, got)
		}
	}
	var done v1.Done
	f.mustDo(http.MethodPost, webPath+"/update", versionedJob("v2", settings), &done)
	if !done.Unproven {
		t.Errorf("repeating the update while no instance serves returns %+v, want Unproven", done)
	}
}

func TestOverlappingInstanceIsReady(t *testing.T) {
	f := newUpdatingService(t, "overlap: true")
	status := f.jobStatus()
	if i := status.Each[0]; i.Older == nil || !i.Health.Ready || !i.Health.Listed || status.Health.Ready != 2 {
		t.Errorf("instance 0 has the health %+v, and the job %+v; want all ready", i.Health, status.Health)
	}
	if causes := f.causes(""); len(causes) > 0 {
		t.Errorf("why reports %v, want no problem", causes)
	}
}

func TestRestartFailureIsReported(t *testing.T) {
	f := newMixedService(t)
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.mustDo(http.MethodPost, webPath+"/restart", "{}", nil)
	var began time.Time
	f.store.View(func(s *fsm.State) { began = s.Jobs["www/prod/web"].Rolling.Began })
	const failure = `{"code":"replacement_crash_loop","args":["2","exit status 1"]}`
	stop := []fsm.Replaced{{Instance: 2, Was: fsm.WasUnlisted}}
	f.propose(fsm.Event{RestartAdvanced: &fsm.RestartAdvanced{Job: "www/prod/web", Began: began, Stop: stop, End: true, Failure: failure}})

	const want = "the replacement of instance 2 is in a crash loop: exit status 1; not restarted: instances 0-1"
	status := f.jobStatus()
	var why v1.Why
	f.mustDo(http.MethodGet, webPath+"/why", "", &why)
	for _, got := range []string{jobs.Status(&status, time.Now()), jobs.Why(&why), jobs.ComputeProgress(&status, jobs.Restarted, nil).RestartFailure} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
}
