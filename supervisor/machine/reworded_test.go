package machine

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
)

// storedSentenceRE matches the sentences in the payload of a record.
var storedSentenceRE = regexp.MustCompile(`"(?:reason|why)":("(?:[^"\\]|\\.)*")`)

// rewordPayload returns a record with its sentences in upper case, in which no pattern recognizes them.
func rewordPayload(t *rapid.T, payload []byte) []byte {
	return storedSentenceRE.ReplaceAllFunc(payload, func(field []byte) []byte {
		key, value, _ := strings.Cut(string(field), ":")
		var sentence string
		if err := json.Unmarshal([]byte(value), &sentence); err != nil {
			t.Fatal(err)
		}
		reworded, _ := json.Marshal(strings.ToUpper(sentence)) // strings always encode
		return append([]byte(key+":"), reworded...)
	})
}

// conclusions returns what programs conclude from a machine, in upper case.
func conclusions(t *rapid.T, m *Machine, at Instant) string {
	summary := m.Health().At(at.Boot)
	stopRule, _ := summary.LastFailure.Value().Stop()
	data, err := json.Marshal([]any{m.State(), m.Decide(at), m.FailureRule(), m.Rule(), summary, summary.Why(), stopRule})
	if err != nil {
		t.Fatal(err)
	}
	return strings.ToUpper(string(data))
}

func TestRewordedJournalChangesNothingElse(t *testing.T) {
	needs.Time(t)
	rapid.Check(t, func(t *rapid.T) {
		w := simulateRandomTask(t, 60)
		w.finish()
		plain := New(w.task)
		reworded := New(w.task)
		for i, e := range w.entries {
			payload := Encode(e.Seq, e.At, e.Record)
			if err := plain.Replay(payload); err != nil {
				t.Fatal(err)
			}
			if err := reworded.Replay(rewordPayload(t, payload)); err != nil {
				t.Fatal(err)
			}
			if i%10 != 0 && i != len(w.entries)-1 {
				continue
			}
			if got, want := conclusions(t, reworded, e.At), conclusions(t, plain, e.At); got != want {
				t.Fatalf("after %s:\ngot  %s\nwant %s", payload, got, want)
			}
		}
	})
}

func TestKillCause(t *testing.T) {
	const undoReason = "failed its watch, so the deployment was undone: a timeout" // as 0.15 has stored it
	undo := health.Undo{Verdict: "failed its watch", Failure: "a timeout", HadPrevious: true}
	for name, c := range map[string]struct {
		kill     KillRequested
		isOld    bool
		wantKind health.KillKind
		wantUndo health.Undo
	}{
		"user who imitates an undo":   {kill: KillRequested{Reason: undoReason}, wantKind: health.KillOnRequest},
		"user who imitates a restart": {kill: KillRequested{Reason: health.RestartReason}, wantKind: health.KillOnRequest},
		"undo in other words": {
			kill:     KillRequested{Reason: "reworded", Cause: health.KillCause{Kind: health.KillForUndo, Undo: undo}},
			wantKind: health.KillForUndo, wantUndo: undo,
		},
		"undo of 0.15": {kill: KillRequested{Reason: undoReason}, isOld: true, wantKind: health.KillForUndo, wantUndo: undo},
	} {
		t.Run(name, func(t *testing.T) {
			m := New(task.Task{Name: "t"})
			mustApply(t, m, 1, Created{ID: "t", Name: "t", Format: JournalFormat})
			var record Record = c.kill
			if !c.isOld {
				decision, err := m.HandleRequest(c.kill)
				if err != nil {
					t.Fatal(err)
				}
				record = decision.Record
			}
			mustApply(t, m, 2, record)
			mustApply(t, m, 3, Cleaning{Result: Killed, Reason: "killed " + m.Kill.Describe()})
			s := m.State()
			gotUndo, isUndone := s.UndoCause()
			if kind := s.Kill.Why().Kind; kind != c.wantKind || gotUndo != c.wantUndo || isUndone != (kind == health.KillForUndo) {
				t.Errorf("got the kind %q and the undo %+v (%t), want %q and %+v", kind, gotUndo, isUndone, c.wantKind, c.wantUndo)
			}
		})
	}
}
