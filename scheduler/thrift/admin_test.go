package thrift

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

func TestSnapshotAndBackup(t *testing.T) {
	f := newFixture(t)
	for range 2 { // the second has nothing to add
		f.call("admin", "snapshot", struct{}{}, codeOK)
	}
	f.call("admin", "performBackup", struct{}{}, codeOK)
	if names := f.call("admin", "listBackups", struct{}{}, codeOK).Backups.Items; len(names) != 1 {
		t.Errorf("got backups %q, want one", names)
	}
}

func TestSeveralConstraintsOnOneAttribute(t *testing.T) {
	f := newFixture(t)
	limit, excluded := wire.Constraint{Name: "host"}, wire.Constraint{Name: "host"}
	limit.Constraint.Limit = &wire.LimitConstraint{Limit: 1}
	excluded.Constraint.Value = &wire.ValueConstraint{Negated: true, Values: []string{"h1"}}
	job := wire.JobConfiguration{InstanceCount: 1, TaskConfig: wire.TaskConfig{
		Job: wire.JobKey{Role: "www", Environment: "prod", Name: "web"}, Constraints: []wire.Constraint{limit, excluded},
		Resources:      resourcesOf(task.Resources{CPU: 1, RAM: 1 << 30}),
		ExecutorConfig: wire.ExecutorConfig{Data: `{"task": {"processes": [{"name": "p", "cmdline": "true"}]}}`},
	}}
	f.call("deploy", "createJob", field1[wire.JobConfiguration]{job}, codeOK)
	f.store.View(func(s *fsm.State) {
		for _, created := range s.Tasks {
			constraints, err := s.Config(created).Job.ConstraintsOn("host")
			if got, want := fmt.Sprint(constraints, err), "[{0 [h1] true} {1 [] false}] <nil>"; got != want {
				t.Errorf("got constraints %s, want %s", got, want)
			}
			if id := created.ExecutorID(); !strings.HasPrefix(id, "thermos-www-prod-web-0-") {
				t.Errorf("got executor ID %s, want Aurora's", id)
			}
		}
		if len(s.Tasks) != 1 {
			t.Errorf("got %d tasks, want 1", len(s.Tasks))
		}
	})
}
