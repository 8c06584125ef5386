package inspect

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestDifferentBudgetsAreListed(t *testing.T) {
	got := formatBudgets([]checkDetails{
		{Process: "web", Check: "liveness", Budget: &task.Resources{RAM: 1 << 30}},
		{Process: "web", Check: "http"},
		{Process: "worker", Check: "liveness", Budget: &task.Resources{RAM: 256 << 20}},
	})
	if want := ":\n  web/liveness gets ram=1GB\n  worker/liveness gets ram=256MB\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the suffix %q", got, want)
	}
}
