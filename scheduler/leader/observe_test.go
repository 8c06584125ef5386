package leader

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// In each case, the leader would overlook a change without that field of the Delta. The transcripts and
// TestLongHistories fail without any of the other fields.
func TestLeaderActsOnDelta(t *testing.T) {
	const web = "www/prod/web"
	tests := map[string]struct {
		before string // transcript commands
		change func(*harness)
		want   string // in the next decisions
	}{
		"Unconfirmed": {
			before: `create WEB 1 service; start; update WEB 1 cpu=2 watch=5m; killed #1; start; lead`,
			change: func(h *harness) { // the session's first reconciliation is lost
				for _, e := range h.l.Decide(h.now).Events {
					h.apply(e)
				}
				h.execute("wait 15s")
			},
			want: "the master confirms #2",
		},
		"Settled": {
			before: `create WEB 3 service; start; lead; decide; restart WEB at_once=1; decide; decide; decide`,
			change: commands("kill WEB 0"), // this changes no task
			want:   "kill #2",
		},
		"HostLossControlled": {
			before: `create WEB 3 service; lead; offer o1 a1 2; decide; offer o2 a2 2; decide; offer o3 a3 2; decide; running #1; running #2; running #3
				update WEB 3 cpu=2 batch=2 watch=5m rollback_on_failure=false; decide; killed #1; killed #2; assign #4 a1; assign #5 a2; running #4; running #5
				unreachable #4; wait 1m; unreachable #5; decide; wait 1m; offer o4 a4 8; decide; decide; wait 1m; decide; wait 1m; decide`,
			change: commands("abort WEB"),
			want:   "revive",
		},
		"Volumes": {
			before: `create WEB 1 service storage; volume WEB/0 a1; kill WEB; lead; decide; wait 20s; decide`,
			change: func(h *harness) { h.apply(fsm.Event{VolumeRemoved: &fsm.VolumeRemoved{Job: web, Volume: web + "/0"}}) },
			want:   "revive", // to find the volume in an offer, and destroy it
		},
		"VolumeEvent": {
			before: `create WEB 2 service storage; volume WEB/0 a1; volume WEB/1 a2; assign #1 a1; running #1; lead; offer o1 a3 0; wait 20s; decide
				update WEB 2 batch=2 storage readiness; decide; decide; decide`,
			change: commands("volume WEB/1 a3"), // the host of its volume is back
			want:   "www/prod/web/1 PENDING",
		},
		"UpdatesBegun": {
			before: `create WEB 1 service storage; volume WEB/0 a1; assign #1 a1; running #1; lead; decide; wait 20s; decide`,
			change: commands("update WEB 1 cpu=2 storage"),
			want:   "revive", // to reserve the second CPU
		},
		"Rewound": {
			before: `create WEB 1 service; start; lead; decide; decide`,
			change: commands("wait -2h"),
			want:   "reconcile 1 tasks",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			h := newHarness()
			commands(tt.before)(h)
			tt.change(h)
			history := h.out.String()
			h.out.Reset()
			commands("decide; decide; decide")(h)
			if got := h.out.String(); !strings.Contains(got, tt.want) {
				t.Errorf("after\n%s\ngot the decisions\n%s\nwant %q", history, got, tt.want)
			}
		})
	}
}

// commands returns a function that runs transcript commands, which are separated by semicolons or newlines.
// WEB stands for a job's key.
func commands(list string) func(*harness) {
	return func(h *harness) {
		list := strings.NewReplacer("WEB", "www/prod/web", "\n", ";").Replace(list)
		for command := range strings.SplitSeq(list, ";") {
			h.execute(command)
		}
	}
}
