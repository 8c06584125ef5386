package cli

import (
	"context"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task/health"
)

// reportHealth is the script command that sends a health summary for the RUNNING task of an instance.
func reportHealth(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: health JOB/INSTANCE SUMMARY")
	}
	var slot fsm.Slot
	ts.Check(slot.UnmarshalText([]byte(args[0])))
	summary, err := health.Decode(args[1])
	ts.Check(err)
	s := ts.Value("scheduler").(*testScheduler)
	t, err := s.latestTask(slot)
	ts.Check(err)
	_, err = s.Propose(context.Background(), fsm.Event{At: time.Now(), Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Health: &summary}})
	ts.Check(err)
	ts.Check(s.driver.Advance(context.Background()))
}
