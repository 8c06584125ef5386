package machine

import (
	"testing"

	"github.com/dewarhq/dewar/task"
)

// A counter that decreases looks like a reset to Prometheus, whose alert would then fire again.
func TestOOMKillsOutliveTheirRuns(t *testing.T) {
	s := newService(t, nil)
	check := func(want int) {
		t.Helper()
		if p, _ := s.Process("web"); p.OOMKills != want {
			t.Fatalf("got %d kills in %d runs, want %d", p.OOMKills, p.Runs, want)
		}
	}
	for run := range 2 * maxKeptRuns {
		id := task.RunID{Process: "web", Run: run}
		s.record(Forking{id})
		s.record(Started{RunID: id, Pid: 100})
		s.record(OOMKilled{RunID: id, OOM: OOM{Limit: LevelTask, Kills: 1}})
		check(2*run + 1)
		s.record(s.ExitRecord(second(s.now), Exit{RunID: id, Signal: sigkill, OOM: &OOM{Limit: LevelTask, Kills: 2}}))
		s.compact(func(*SnapshotProcess) {})
		check(2*run + 2)
	}
}
