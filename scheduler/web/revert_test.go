package web

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestRevertButton(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read", "deploy")
	f.populate(0, 1, 1)
	const key = "www/prod/web"
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(key, "service: true, instances: 3, update_config: {watch: 0}", "new")}})
	f.do("deploy", webJob+"/versions", nil).expect(200).expectAbsent("do=revert")
	for i := range 3 {
		f.report(key, i, fsm.TaskKilled)
		f.report(key, i, fsm.TaskRunning)
	}
	f.do("read", webJob+"/versions", nil).expect(200, "UPDATED").expectAbsent("do=revert")
	f.do("deploy", webJob+"/versions", nil).expect(200, "revision=1", "Revert to revision 1").expectAbsent("Revert to revision 2")

	const revert = "/change?do=revert&job=" + key + "&revision="
	f.do("deploy", revert+"7", nil).expect(409)
	f.do("read", revert+"1", nil).expect(403)
	f.do("deploy", revert+"1", f.do("deploy", revert+"1", nil).expect(200, "keeps its 3 instances", "env.KEY", "secret1").form()).expect(303)
	f.do("deploy", webJob, nil).expect(200, "Update to revision 3", "revert to revision 1")
	f.do("deploy", webJob+"/versions", nil).expect(200, "reverts to revision 1")
}
