package deploy

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// advance applies one character of a timeline, which stands for a second.
func advance(o *observation, event rune) {
	switch event {
	case 'r':
		o.ready = true
	case 'n':
		o.ready = false
	case 'x': // a run fails
		o.ready = false
		o.failures++
	case 'e': // a server exits with status 0
		o.ready = false
		o.failures++
		o.exitedWithZero = true
	case 's':
		o.step = "smoke"
	case 'd': // the step is done
		o.step = ""
	case 'f':
		o.foreignPort = 80
	case 'b': // the task binds that port too
		o.foreignPort = 0
	case '?': // a probe fails
		o.awaitsCheck = true
	case '!': // its check has decided
		o.awaitsCheck = false
	case '3': // for the third time in a row
		o.failingCheck = "web/liveness"
	case 'p': // a probe is due in a second
		o.nextProbes = []nextProbe{{due: o.at.Add(time.Second), maxDelay: 2 * time.Second}}
	case 'L':
		o.crashLoop = "web"
	case 'F':
		o.result = machine.Failed
	case 'S':
		o.result = machine.Success
	case 'U':
		o.result = machine.Success
		o.unserved = "web"
	case 'K':
		o.stopped = true
	}
}

// The watch takes 4 seconds, and the timeout 12. Each verdict must come with the last second of its
// timeline.
func TestTrial(t *testing.T) {
	for _, tc := range []struct {
		name     string
		timeline string
		want     verdict
		message  string
	}{
		{"healthy", ".....", accepted, ""},
		{"success", ".S", accepted, ""},
		{"stop", ".xK", abandoned, ""},
		{"failed task", "..F", rejected, "--watch 0"},
		{"server finishes", "U", rejected, "finished before web"},

		{"one crash", "..x.r....", accepted, ""},
		{"two crashes", ".xr.xr....", accepted, ""},
		{"three crashes", ".xr.xr.x", rejected, "--watch 0"},
		{"crashes between watches", ".xxxr....", accepted, ""},
		{"not ready before each crash", ".nxrnxrnx", rejected, "in 3 watches"},
		{"crash loop", ".xL", rejected, "--watch 0"},
		{"timeout after one crash", ".x........r..", accepted, ""},
		{"timeout after two crashes", ".xrx......r..", rejected, "did not stay ready"},
		{"not ready again", ".x...........", rejected, "did not stay ready"},
		{"status 0 in every watch", ".erere", rejected, "min_duration"},

		{"blip of readiness", ".n.r....", accepted, ""},
		{"three blips", ".nrnrnr....", accepted, ""},
		{"readiness is lost", ".n...........", rejected, "standby, deploy it with --watch 0"},
		{"readiness flaps", ".nrnrnrnrnrnr", rejected, "did not stay ready"},
		{"probes fail for a while", "...?..!", accepted, ""},
		{"probes fail the task", "...?..F", rejected, "is FAILED"},
		{"probes fail until the timeout", "...?.3.......", rejected, "web/liveness of task shop kept failing"},
		{"one probe fails before the timeout", "...?.........", accepted, ""},
		{"due probe succeeds", "..p....", accepted, ""},
		{"due probe fails", "..p..?..F", rejected, "is FAILED"},
		{"probe is due after the watch", "....p", accepted, ""},

		{"slow step", "s.....d....", accepted, ""},
		{"step fails late", "s.......F", rejected, "is FAILED"},
		{"step ends just before the timeout", "s..........d.", accepted, ""},
		{"step outlasts the timeout", "s............", rejected, "--timeout"},

		{"shared port", "f.....b....", accepted, ""},
		{"server cannot bind", "f.....x", rejected, "listens on port 80"},
		{"server never binds", "f............", rejected, "listens on port 80"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := observation{at: time.Now(), ready: true, failures: 2}
			trial := &trial{id: "shop", watchLength: 4 * time.Second, deadline: o.at.Add(12 * time.Second), failures: o.failures}
			for second, event := range tc.timeline {
				want := undecided
				if second == len(tc.timeline)-1 {
					want = tc.want
				}
				advance(&o, event)
				if got := trial.judge(o); got != want {
					t.Fatalf("verdict %d after %d seconds, want %d", got, second, want)
				}
				o.at = o.at.Add(time.Second)
			}
			if got := trial.rejection; got != nil && !strings.Contains(got.Error(), tc.message) {
				t.Errorf("got %q, want %q", got, tc.message)
			}
		})
	}
}
