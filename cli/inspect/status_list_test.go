package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/cli/tui/tree"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/taskview"
)

func TestListKeepsCauseOnNarrowTerminal(t *testing.T) {
	failed := func(id string, launched int64) taskview.Status {
		return taskview.Status{
			ID: id, Directory: id, Name: "web", Launched: time.Unix(launched, 0), State: machine.Failed, Cause: "nginx exited with status 1",
			Summary: health.Summary{LastFailure: health.Failure{Process: "nginx", Output: `unknown directive "gzipp"`}.Handle()},
		}
	}
	statuses := []taskview.Status{failed("web-2", 2), failed("web-1", 1)}
	const want = `TASK   STATE
web-2  FAILED
  nginx exited with status 1; last
  output: "unknown directive "gzipp""
web-1  FAILED  nginx exited with status…
`
	if got := formatList(statuses, time.Now(), 40, tree.Styles{}); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if got := formatList(statuses, time.Now(), 0, tree.Styles{}); strings.Count(got, "\n") != 3 || strings.Count(got, "gzipp") != 2 {
		t.Errorf("without a terminal, want one whole line per task:\n%s", got)
	}
}
