package why

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

func TestViewsShowRestartWait(t *testing.T) {
	web, db := task.RunID{Process: "web"}, machine.CheckID{Process: "web", Check: "db"}
	launch := task.Launch{Job: task.JobKey{Cluster: "c", Role: "www", Environment: "prod", Name: "shop"}, Instance: 2, RestartBudgetTimeout: task.Duration(time.Minute)}
	deferred := machine.PermissionChanged{Step: machine.PermissionDeferred, CheckID: db, Unlisted: true}
	records := []machine.Record{
		machine.Forking{RunID: web}, machine.Started{RunID: web, Pid: 100},
		machine.Probed{CheckID: db, State: judge.State{Verdict: judge.Unhealthy}, Results: []machine.ProbeResult{{Outcome: judge.Fail, Reason: "connection refused"}}},
		machine.PermissionChanged{Step: machine.PermissionRequested, CheckID: db}, deferred, deferred,
	}
	v := writeTask(t, "processes: [{name: web, cmdline: x, restart: always, checks: [{name: db, tcp: {port: 6379}}]}]", launch, records)

	const waiting = "for permission to restart, because check web/db is unhealthy"
	status := taskview.NewStatus(v, time.Now())
	var events strings.Builder
	var formatter taskview.RecordFormatter
	for _, r := range records[3:] {
		if line, ok := formatter.Line(machine.Instant{}, r); ok {
			events.WriteString(line + "\n")
		}
	}
	for _, test := range []struct{ view, got, want string }{
		{"why", Explain(v, AllProcesses, TaskOnly).String(), waiting},
		{"why", Explain(v, AllProcesses, TaskOnly).String(), `"dewar job restart c/www/prod/shop/2"`},
		{"why web", Explain(v, "web", TaskOnly).String(), waiting},
		{"status", status.Text(taskdir.Now()), waiting},
		{"list", strings.Join(status.Row(time.Unix(42, 48e6)), " "), "waiting 42s for the restart budget"},
	} {
		if !strings.Contains(test.got, test.want) {
			t.Errorf("%s does not contain %q:\n%s", test.view, test.want, test.got)
		}
	}
	const wantEvents = "requested permission to restart for check web/db\n" +
		"restart deferred: the job's restart budget is in use; removed from service discovery\n"
	if events.String() != wantEvents {
		t.Errorf("the events are\n%s, want\n%s", &events, wantEvents)
	}
}
