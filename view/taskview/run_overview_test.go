package taskview

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
)

func TestBeganToExit(t *testing.T) {
	var (
		up      = RunOverview{State: machine.Running, Uptime: time.Hour}
		stopped = RunOverview{State: machine.RunKilled, Uptime: time.Hour}
		young   = RunOverview{State: machine.Running, Uptime: time.Second}
		exited  = RunOverview{State: machine.RunSuccess, Uptime: 2 * time.Second}
		failed  = RunOverview{State: machine.RunFailed, Uptime: time.Minute}
	)
	type runs = []RunOverview
	for name, c := range map[string]struct {
		before, after runs
		want          bool
	}{
		"a server goes into the background": {runs{up}, runs{exited, exited, young}, true},
		"the previous task has stopped":     {runs{stopped}, runs{exited, exited}, true},
		"it had recovered from a crash":     {runs{failed, up}, runs{exited, exited}, true},
		"a server stays up":                 {runs{up}, runs{up}, false},
		"a server exits once":               {runs{up}, runs{exited, up}, false},
		"a server fails":                    {runs{up}, runs{failed, failed, up}, false},
		"a new process":                     {nil, runs{exited, exited}, false},
		"a poller":                          {runs{exited, up}, runs{exited, exited}, false},
		"a poller in its first run":         {runs{young}, runs{exited, exited}, false},
		"a repaired poller":                 {runs{failed}, runs{exited, exited}, false},
	} {
		if got := BeganToExit(c.before, c.after); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
