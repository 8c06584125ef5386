package hostdeploy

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
		o.failedRuns++
		o.crashes++
	case 'e': // a steady server exits with status 0
		o.ready = false
		o.failedRuns++
	case 's': // a side job has failed, and a worker is down
		o.hasFailedSideJob = true
		o.awaitsRecovery = true
	case 'w': // that worker is up again
		o.awaitsRecovery = false
	case '?': // a probe fails
		o.awaitsCheck = true
	case '!': // its check has decided
		o.awaitsCheck = false
	case '3': // for the third time in a row
		o.failingCheck = "web/liveness"
	case 'p': // a probe is due in a second
		o.nextProbes = []nextProbe{{due: o.at.Add(time.Second), maxDelay: 2 * time.Second}}
	case 'j': // a job with retries has failed
		o.allowedFailures = 4
	case 'L':
		o.crashLoop = "web"
	case 'h':
		o.ready = false
		o.hasRestingProcess = true
	case '0':
		o.immediateExits++
	case 'u': // a process stays up
		o.immediateExits = 0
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
		previous string
		timeline string
		want     verdict
		message  string
	}{
		{"healthy", "server", ".....", accepted, ""},
		{"one crash", "server", "..x.r....", accepted, ""},
		{"two crashes", "server", ".xr.xr....", accepted, ""},
		{"three crashes", "server", ".xr.xr.x", rejected, "in 3 watches"},
		{"crashes between watches", "server", ".xxxr....", accepted, ""},
		{"crash loop", "poller", ".xL", rejected, "crash loop"},
		{"failed task", "server", "..F", rejected, "is FAILED"},
		{"success", "server", ".S", accepted, ""},
		{"stop", "server", ".xK", abandoned, ""},
		{"readiness check fails briefly", "server", ".n.r.", accepted, ""},
		{"readiness check fails", "server", ".n...", accepted, "not ready now"},
		{"probes fail for a while", "server", "...?..!", accepted, ""},
		{"probes fail the task", "server", "...?..F", rejected, "is FAILED"},
		{"probes fail until the timeout", "server", "...?.3.......", rejected, "web/liveness of task shop kept failing"},
		{"one probe fails before the timeout", "server", "...?.........", accepted, ""},
		{"timeout cuts a watch with failing probes short", "server", ".x.......r?3.", accepted, "failed once"},
		{"due probe succeeds", "server", "..p....", accepted, ""},
		{"due probe fails", "server", "..p..?..F", rejected, "is FAILED"},
		{"probe is due after the watch", "server", "....p", accepted, ""},
		{"job uses its retries", "server", "jxrxrxr....", accepted, ""},
		{"job exhausts its retries", "server", "jxrxrxrx", rejected, "in 4 watches"},
		{"operator stops a crashed process", "server", ".xh....", accepted, "not ready now"},
		{"timeout after one crash", "server", ".x........r..", accepted, "failed once"},
		{"timeout after two crashes", "server", ".xrx......r..", rejected, "in 2 watches"},
		{"not ready again", "server", ".x...........", rejected, "not ready again"},
		{"not ready after status 0", "server", ".e...........", accepted, "exited with status 0"},
		{"timeout after status 0 twice", "server", ".ere......r..", accepted, "exited with status 0"},
		{"crash after status 0", "server", ".ex..........", rejected, "not ready again"},
		{"status 0 in every watch", "server", ".erere", rejected, "in 3 watches"},
		{"one incident beside a side job", "server", "sxxxw....", accepted, "not ready now"},
		{"first release in a crash loop", "", ".xL", accepted, "crash loop"},
		{"first release fails", "", ".F", accepted, "is FAILED"},
		{"usage", "server", "000", rejected, "keep exiting"},
		{"usage outlasts the watch", "server", "0....0....0", rejected, "keep exiting"},
		{"usage outlasts the timeout", "server", "0............", rejected, "did not stay up"},
		{"one immediate exit", "server", "0u...", accepted, ""},
		{"later exits", "server", ".000.", accepted, ""},
		{"poller", "poller", "000..", accepted, "keep exiting"},
		{"server finishes", "server", "U", rejected, "finished before web"},
		{"checked batch task", "", "U", accepted, "finished before web"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := observation{at: time.Now(), ready: true, failedRuns: 2, crashes: 2, canUndo: tc.previous != ""}
			trial := &trial{id: "shop", watchLength: 4 * time.Second, deadline: o.at.Add(12 * time.Second), replacesServer: tc.previous == "server"}
			trial.begin(o)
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
			got := strings.Join(trial.messages(), "\n")
			if !strings.Contains(got, tc.message) || (tc.message == "" && got != "") {
				t.Errorf("messages: %q, want %q", got, tc.message)
			}
		})
	}
}
