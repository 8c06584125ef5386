package cli

import (
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestTopLive(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	if code := s.start("run", "--detach", "--task-id", "busy", s.writeTaskFile(`
processes:
  - {name: spin, cmdline: "ulimit -t 120; while :; do :; done"}
  - {name: rest, cmdline: "exec sleep 1000"}
`)).wait(); code != 0 {
		t.Fatalf("dewar run --detach: exit status %d", code)
	}
	t.Cleanup(func() { s.start("kill", "--now", "busy").wait() })
	p := s.start("top", "--interval", "100ms")
	p.waitForOutput("sorted by cpu")
	p.waitForOutput("spin")
	p.waitForOutput("rest")
	p.send("m")
	p.waitForOutput("sorted by memory")
	p.send("q")
	if code := p.wait(); code != 0 {
		t.Errorf("exit status %d", code)
	}
}
