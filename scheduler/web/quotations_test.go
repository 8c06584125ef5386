package web

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Pages quote the output that an executor has reported in a health summary and in its final message.
func TestPagesRevealNothing(t *testing.T) {
	needs.Time(t)
	f := newShopFixture(t, service.Loop{})
	jobs := 0
	rapid.Check(t, func(t *rapid.T) {
		run := machine.Run{Tail: leaky.Draw(t).Stored()}
		path := rapid.SampledFrom([]string{"/history?search=%s", "/jobs/%s", "/jobs/%s/0"}).Draw(t, "page")

		jobs++
		key := fsm.Key(fmt.Sprintf("www/prod/leaky%06d", jobs))
		f.create(key, "service: true")
		f.start(key, 0, "a1")
		failure := health.Failure{Process: "p", Exit: "exited with status 1", Output: run.ErrorMessage()}
		f.propose(fsm.Event{Reported: &fsm.Reported{
			Task:    f.taskID(key, 0),
			Status:  fsm.TaskFailed,
			Message: "process p exited with status 1; " + strings.Join(run.QuoteOutput(), "; "),
			Health:  &health.Summary{Failures: 1, LastFailure: failure.Handle()},
		}})

		page := f.do("deploy", fmt.Sprintf(path, key), nil)
		if page.StatusCode != http.StatusOK || !strings.Contains(page.text, "exited with status 1") {
			t.Fatalf("%s lacks the failure:\n%s", path, page.text)
		}
		leaky.Check(t, path, htmlTag.ReplaceAllString(page.text, ""))
	})
}
