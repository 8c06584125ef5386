package fsm

import "testing"

// Each status can be reached from PENDING, and each one can be left.
func TestTable(t *testing.T) {
	reached := map[Status]bool{TaskPending: true, TaskThrottled: true}
	for range Statuses {
		for s := range reached {
			for _, to := range transitionTable[s] {
				reached[to] = true
			}
		}
	}
	for _, s := range Statuses {
		if !reached[s] {
			t.Errorf("status %s is unreachable", s)
		}
		if s.IsTerminal() {
			continue
		}
		for _, end := range []Status{TaskFinished, TaskFailed, TaskKilled, TaskLost} {
			if transitionTable[s][end] != end {
				t.Errorf("the table has no transition from %s to %s", s, end)
			}
		}
		if next := transitionTable[s][TaskKilling]; s != TaskKilling && next != TaskKilling && next != TaskKilled {
			t.Errorf("a task in status %s cannot be killed", s)
		}
		if next, ends := statusAfterTimeout[s]; ends && transitionTable[s][next] == "" {
			t.Errorf("status %s has no transition for its timeout", s)
		}
	}
}
