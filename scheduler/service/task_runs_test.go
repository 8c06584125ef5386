package service

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// fakeOverviews stands in for the observers. host1 is unreachable, and that of host2 is older than 0.14.
type fakeOverviews struct{}

func (*fakeOverviews) ReadOverview(_ context.Context, host string, _ taskdir.Container) (taskview.Overview, error) {
	process := taskview.ProcessOverview{Name: "web", ExitReason: "private output"}
	switch host {
	case "host0":
		process.Runs = []taskview.RunOverview{{Run: 3, State: machine.RunSuccess, Uptime: 1500 * time.Millisecond}}
	case "host1":
		return taskview.Overview{}, errors.New("connection refused")
	}
	return taskview.Overview{Processes: []taskview.ProcessOverview{process}}, nil
}

func TestTaskRuns(t *testing.T) {
	s := newTestService(t)
	runInstances(t, s, 3)
	reader := Principal{Role: Read}
	runs := []v1.ProcessRun{{Process: "web", Run: 3, State: "SUCCESS", Uptime: 1.5}}
	for name, c := range map[string]struct {
		principal  Principal
		observers  OverviewReader
		instance   int
		want       []v1.ProcessRun
		isNotFound bool // clients would retry Unavailable, which would delay a deployment
	}{
		"read role":             {principal: reader, observers: &fakeOverviews{}, want: runs},
		"limited token":         {principal: Principal{Role: Deploy, JobRoles: []string{"www"}}, observers: &fakeOverviews{}, want: runs},
		"no runs":               {principal: reader, observers: &fakeOverviews{}, instance: 2},
		"unreachable observer":  {principal: reader, observers: &fakeOverviews{}, instance: 1, isNotFound: true},
		"no observers":          {principal: reader, isNotFound: true},
		"task without an agent": {principal: reader, observers: &fakeOverviews{}, instance: 3, isNotFound: true},
	} {
		var id string
		s.store.View(func(state *fsm.State) { id = state.Instances[fsm.Slot{Job: webKey, Instance: c.instance}].Task })
		s.config.Overviews = c.observers
		got, err := s.TaskRuns(t.Context(), c.principal, id)
		var failure *Error
		switch {
		case c.isNotFound && (!errors.As(err, &failure) || failure.Code != NotFound):
			t.Errorf("%s: got the error %v, want NotFound", name, err)
		case !c.isNotFound && (err != nil || !slices.Equal(got.Runs, c.want)):
			t.Errorf("%s: got %+v, %v, want %+v", name, got.Runs, err, c.want)
		}
	}
}
