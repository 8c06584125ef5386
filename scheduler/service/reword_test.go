package service

import (
	"regexp"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// A message that was stored in log format 2 is shown as it was stored, with the remaining backoff.
func TestThrottledTaskMessage(t *testing.T) {
	const cause = "its ancestors ended too soon, 2 in a row"
	throttled := &fsm.Task{
		Status: fsm.TaskThrottled,
		Until:  time.Now().Add(5 * time.Minute),
		Events: []fsm.Step{{Status: fsm.TaskThrottled, Message: cause}},
	}
	got := new(Service).convertTask(throttled, nil, "", 1)
	if want := regexp.MustCompile(`^` + cause + `; retrying in \d+m\d+s$`); !want.MatchString(got.Message) {
		t.Errorf("got message %q, want a match of %s", got.Message, want)
	}
	if got.Events[0].Message != cause {
		t.Errorf("got event message %q, want %q", got.Events[0].Message, cause)
	}
}
