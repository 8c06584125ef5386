package shim_test

import (
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
)

func TestRunCommand(t *testing.T) {
	f := start(t)
	id := f.spawn("web", "echo out; echo err >&2; exit 3")
	s := f.waitEnded(id)
	if s.Exit != 3 {
		t.Errorf("Exit = %v, want 3", s.Exit)
	}
	if s.Signal != -1 {
		t.Errorf("Signal = %v, want -1", s.Signal)
	}
	if s.Error != "" {
		t.Errorf(`Error = %q, want ""`, s.Error)
	}
	if s.StartedBoot == 0 {
		t.Error("StartedBoot = 0, want a start time")
	}
	if s.EndedBoot < s.StartedBoot {
		t.Errorf("EndedBoot = %v, want at least %v", s.EndedBoot, s.StartedBoot)
	}
	if s.Orphans != 0 {
		t.Errorf("Orphans = %v, want 0", s.Orphans)
	}
	if s.Tail != "err\n" {
		t.Errorf("tail %q", s.Tail)
	}
	if got := f.log(id, "stdout"); got != "out\n" {
		t.Errorf("stdout %q", got)
	}
	g, err := f.conn.List()
	if err != nil || len(g.Runs) != 1 || g.Runs[0].RunID != id || g.Runs[0].State != protocol.Ended {
		t.Errorf("list %+v, %v", g, err)
	}
	if err := f.conn.Do(client.Seen(id)); err != nil {
		t.Fatal(err)
	}
	if g, err = f.conn.List(); err != nil || len(g.Runs) != 0 {
		t.Errorf("list after seen %+v, %v", g, err)
	}
}
