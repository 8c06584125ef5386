package fsm

import (
	"cmp"
	"encoding/json"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The frozen logs are applied twice in the current format. One state has every sentence about a task
// turned to upper case after each event, so that no rule can recognize it.
func TestRewordedMessagesChangeNothingElse(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	for _, log := range readFrozenLogs(t, LastReleaseFormat) {
		plain := &State{Format: Format}
		reworded := &State{Format: Format}
		for i, e := range log.Events {
			plain.Apply(withProblem(e))
			reworded.Apply(withProblem(e))
			rewordTasks(reworded)
			if n := i + 1; n%replayInterval != 0 && n != len(log.Events) {
				continue
			}
			if got, want := conclusions(reworded), conclusions(plain); got != want {
				t.Fatalf("%s, after event %d:\ngot  %s\nwant %s", log.Name, i, got, want)
			}
		}
	}
}

// withProblem returns a deep copy of an event. Its summary has a problem, like that of a current executor.
func withProblem(e Event) (copied Event) {
	data, err := json.Marshal(e)
	must(err)
	must(UnmarshalStrict(data, &copied))
	if r := copied.Reported; r != nil && r.Health != nil && !r.Health.Ready {
		r.Health.Problem = cmp.Or(r.Health.Why(), health.Problem{Kind: health.ProcessStarting}).Handle()
		r.Health.Reason = strings.ToUpper(r.Health.Reason)
	}
	return copied
}

func rewordTasks(s *State) {
	for _, t := range s.Tasks {
		t.KillReason = strings.ToUpper(t.KillReason)
		for i := range t.Events {
			t.Events[i].Message = strings.ToUpper(t.Events[i].Message)
		}
	}
}

// conclusions returns a state, and the causes that rules read from its tasks, in upper case.
func conclusions(s *State) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	for r := range s.Records() {
		must(encoder.Encode(r))
		if t := r.Task; t != nil {
			must(encoder.Encode([]bool{t.IsDrained(), t.isKilledForUpdate(s.Jobs[t.Job].Newest), t.launchTimedOut(), t.partitionTimedOut()}))
		}
	}
	return strings.ToUpper(b.String())
}
