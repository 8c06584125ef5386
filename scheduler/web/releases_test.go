package web

import (
	"fmt"
	"testing"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestJobPageListsReleases(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.propose(core.Event{Upgraded: &core.Upgraded{Format: core.Format}})
	const fields = "service: true, update_config: {watch: 0}"
	f.create(shopKey, fields)
	f.start(shopKey, 0, "host0")
	for revision := 2; revision <= 4; revision++ {
		f.propose(core.Event{Updated: &core.Updated{Job: f.newJob(shopKey, fields, fmt.Sprint(revision))}})
		f.report(shopKey, 0, core.TaskKilled)
		id := f.taskID(shopKey, 0)
		f.propose(core.Event{Assigned: &core.Assigned{Task: id, Agent: "host0", Host: "host0"}})
		f.propose(core.Event{Reported: &core.Reported{Task: id, Status: core.TaskFailed, Message: fmt.Sprint("mistake ", revision)}})
		f.start(shopKey, 0, "host0")
	}
	f.do("", "/jobs/"+shopKey, nil).expect(200, "Update to revision 4", "mistake 4", `id="definition"`, `id="releases"`,
		`#revision-4">4<`, ">ROLLED BACK<",
		`#revision-3">3<`, ">ROLLED BACK<", "instance 0: FAILED: mistake 3",
		`#revision-2">2<`, ">ROLLED BACK<", "instance 0: FAILED: mistake 2",
		`#revision-1">1<`, "current", ">CREATED<", `id="failures"`)
	f.do("", "/jobs/"+shopKey+"/versions", nil).expect(200, `id="revision-2"`)
}
