package status

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/leaky"
)

// The supervisor masks secrets before it stores output, but leaves its URLs.
func TestStatusUpdatesAreRedacted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := new(simulator)
		s.command(`task {"name":"t","max_failures":1,"processes":[{"name":"web","cmdline":"x","max_failures":1}]}`)
		s.command("started web")
		tail := text.StripEscapes(leaky.Draw(t).Text)
		s.apply(s.m.ExitRecord(s.instant(), machine.Exit{RunID: s.run("web"), Exit: new(1), Tail: tail}))
		s.settle()
		if s.m.TaskState != machine.Failed || s.lastStatus.Labels == nil {
			t.Fatalf("got %s, want a failed task with labels", &s.out)
		}
		leaky.CheckURLs(t, "the updates", s.out.String()+s.lastStatus.String())
	})
}
