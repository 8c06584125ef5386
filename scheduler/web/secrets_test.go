package web

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

func TestPagesHideCredentials(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read")
	f.create("www/prod/shop", `service: true, sla_policy: {coordinator_url: "https://u:hunter2@sla.example/"}`)
	report := &fsm.Reported{Status: fsm.TaskFailed, Message: "cannot connect to postgres://app:hunter2@db"}
	f.Store.View(func(s *fsm.State) { report.Task = s.Instances[fsm.Slot{Job: "www/prod/shop"}].Task })
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: report.Task, Agent: "a", Host: "h"}}, fsm.Event{Reported: report})
	f.do("read", "/jobs/www/prod/shop/versions", nil).expect(200, "xxxxx@sla.example").expectAbsent("hunter2")
	f.do("read", "/jobs/www/prod/shop/0?task="+report.Task, nil).expect(200, "xxxxx@db").expectAbsent("hunter2")
	f.do("read", "/jobs/www/prod/shop", nil).expect(200).expectAbsent("hunter2")
	f.do("read", "/history?search=connect", nil).expect(200, "xxxxx@db").expectAbsent("hunter2")
	f.do("read", "/history?search=hunter", nil).expect(200).expectAbsent("cannot connect")
}

func TestPagesHideFileContents(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read")
	j := f.newJob("www/prod/db", "service: true", "x")
	j.Task.Files = []task.File{{Path: "db.conf", Content: "password hunter2"}}
	f.propose(fsm.Event{Created: &fsm.Created{Job: j}})
	f.do("read", "/jobs/www/prod/db/versions", nil).expect(200, "db.conf").expectAbsent("hunter2")
}
