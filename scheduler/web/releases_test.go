package web

import (
	"fmt"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestJobPageListsReleases(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	const fields = "service: true, update_config: {watch: 0}"
	f.create(shopKey, fields)
	f.start(shopKey, 0, "host0")
	for revision := 2; revision <= 4; revision++ {
		f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(shopKey, fields, fmt.Sprint(revision))}})
		f.report(shopKey, 0, fsm.TaskKilled)
		id := f.taskID(shopKey, 0)
		f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "host0", Host: "host0"}})
		f.propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskFailed, Message: fmt.Sprint("mistake ", revision)}})
		f.start(shopKey, 0, "host0")
	}
	f.do("", "/jobs/"+shopKey, nil).expect(200, "Update to revision 4", "mistake 4", `id="definition"`, `id="releases"`,
		`#revision-4">4<`, ">ROLLED BACK<",
		`#revision-3">3<`, ">ROLLED BACK<", "instance 0: FAILED: mistake 3",
		`#revision-2">2<`, ">ROLLED BACK<", "instance 0: FAILED: mistake 2",
		`#revision-1">1<`, "current", ">CREATED<", `id="failures"`)
	f.do("", "/jobs/"+shopKey+"/versions", nil).expect(200, `id="revision-2"`)
}
