package web

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

// Fields and values may contain the separators of a line of "dewar job diff".
func TestRevisionsKeepValuesWhole(t *testing.T) {
	f := newFixture(t, service.Loop{})
	long := strings.Repeat("{{task.instance}} → ", 10)
	revision := func(version string) task.Job {
		j := f.newJob("www/prod/routes", "service: true", "x")
		j.Task.Processes[0].Env = map[string]string{"ROUTE": "old → " + version, "LONG": long + version + " → end"}
		j.Task.Files = []task.File{{Path: "a: b", Content: version}}
		return j
	}
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}}, fsm.Event{Created: &fsm.Created{Job: revision("v1")}})
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: revision("v2")}})
	f.do("", "/jobs/www/prod/routes/versions", nil).expect(200,
		`a: b].content, line 1</b><del>− "v1"</del><ins>+ "v2"</ins>`,
		`LONG</b><del>− …`, `→ v1 → end"</del><ins>+ …`, `→ v2 → end"</ins>`,
		`ROUTE</b><del>− "old → v1"</del><ins>+ "old → v2"</ins>`)
}
