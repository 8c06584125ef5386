package web

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task/health"
)

func TestHistoryShowsForgottenChangesAsGap(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.start(shopKey, 0, "a1")
	id := f.taskID(shopKey, 0)
	var task *fsm.Task
	var changes []time.Time
	flap := func(count int) {
		for i := range count {
			f.reportShop(fsm.Reported{Status: fsm.TaskRunning, Health: &health.Summary{Ready: i%2 == 1}})
			f.Store.View(func(s *fsm.State) { task = s.Tasks[id] })
			changes = append(changes, task.Since())
		}
	}
	flap(24)
	f.do("read", shopPage, nil).expect(200).expectAbsent("UNKNOWN", "changes omitted")
	flap(10)
	f.do("read", shopPage, nil).expect(200, `<rect class="is-unknown"`, "UNKNOWN", "Status changes", "changes omitted")
	for _, bar := range taskBars(task, time.Now()) {
		spansChange := slices.ContainsFunc(changes, func(at time.Time) bool { return at.After(bar.From) && at.Before(bar.Until) })
		if want := bar.State == "UNKNOWN"; spansChange != want {
			t.Errorf("the bar %q spans a change: got %v, want %v", bar.Title, spansChange, want)
		}
	}
}

func TestOnlySuccessfulStartHasItsOwnColor(t *testing.T) {
	const starting, notReady = `<rect class="is-starting"`, `<rect class="is-not_ready"`
	for name, test := range map[string]struct {
		report       fsm.Reported
		want, absent string
	}{
		"ready":      {report: fsm.Reported{Status: fsm.TaskRunning}, want: starting, absent: notReady},
		"finished":   {report: fsm.Reported{Status: fsm.TaskFinished}, want: starting, absent: notReady},
		"failed":     {report: fsm.Reported{Status: fsm.TaskFailed}, want: notReady, absent: starting},
		"crash loop": {report: fsm.Reported{Status: fsm.TaskStarting, Health: &health.Summary{CrashLoop: "web"}}, want: notReady, absent: starting},
		"not ready":  {report: fsm.Reported{Status: fsm.TaskRunning, Health: &health.Summary{}}, want: notReady, absent: starting},
	} {
		t.Run(name, func(t *testing.T) {
			f := newShopFixture(t, service.Loop{})
			f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: f.taskID(shopKey, 0), Agent: "a1", Host: "a1"}})
			f.reportShop(fsm.Reported{Status: fsm.TaskStarting})
			f.reportShop(test.report)
			f.do("read", shopPage, nil).expect(200, test.want).expectAbsent(test.absent)
		})
	}
}
