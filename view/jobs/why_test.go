package jobs

import (
	"fmt"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestWhyGroupsFailuresInDifferentSandboxes(t *testing.T) {
	w := &v1.Why{Job: "www/prod/web"}
	for i, file := range []string{"app.toml", "app.toml", "db.toml"} {
		agent := fmt.Sprint("/var/lib/mesos/slaves/S", i)
		w.Instances = append(w.Instances, v1.WhyInstance{Instance: i, Causes: []string{
			fmt.Sprintf(`"cat: %s/frameworks/F/executors/e%d/runs/c%[2]d/sandbox/%s: not found"`, agent, i, file),
			fmt.Sprintf(`"cat: %s/fr…ml: not found"`, agent),
		}})
	}
	got := Why(w)
	for _, want := range []string{`web/0-1: "cat: SANDBOX/app.toml: not found"`, `web/2: "cat: /var/lib/mesos/slaves/S2/`} {
		if !strings.Contains(got, want) {
			t.Errorf("missing %s in:\n%s", want, got)
		}
	}
}
