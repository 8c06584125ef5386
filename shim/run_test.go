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
	if s.Exit != 3 || s.Signal != -1 || s.Error != "" || s.StartedBoot == 0 || s.EndedBoot < s.StartedBoot || s.Orphans != 0 {
		t.Errorf("status %+v", s)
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
