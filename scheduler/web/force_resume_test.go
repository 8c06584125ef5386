package web

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestForceResumeButton(t *testing.T) {
	f := newFixture(t, service.Loop{}, "admin")
	f.populate(0, 1, 1)
	const key = "www/prod/web"
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(key, "service: true, instances: 3, update_config: {canary: 1, watch: 0}", "new")}})
	f.report(key, 0, fsm.TaskKilled)
	f.report(key, 0, fsm.TaskRunning)
	f.do("admin", webJob, nil).expect(200, "do=resume").expectAbsent("do=force-resume")

	f.report(key, 0, fsm.TaskFailed)
	f.do("admin", webJob, nil).expect(200, "do=force-resume", "instance 0 failed after its watch period")
	const resume, force = "/change?do=resume&job=" + key, "/change?do=force-resume&job=" + key
	f.do("admin", resume, f.do("admin", resume, nil).form()).expect(409, "is not healthy")
	f.do("admin", force, f.do("admin", force, nil).form()).expect(303)
	f.do("admin", webJob, nil).expect(200, "UPDATING", "force-resume update").expectAbsent("do=force-resume")
}
