package core

import "testing"

// The host has 4 CPUs, and the leader has only seen it with a task that uses 3. Each case ends that task.
func TestHostSizeAfterExit(t *testing.T) {
	const exit = "kill www/prod/web\nkilled #1"
	for name, endTask := range map[string]func(*testing.T, *harness){
		"without an offer": func(t *testing.T, h *harness) { h.run(t, exit) },
		"with an offer":    func(t *testing.T, h *harness) { h.run(t, exit+"\nwait 1s\noffer o2 a1 3") },
		"with an offer in the same turn": func(t *testing.T, h *harness) {
			h.l.HandleReport(h.now, Reported{Task: h.taskID("#1"), Status: TaskFailed})
			h.run(t, "offer o2 a1 3")
		},
		"during a failover": func(t *testing.T, h *harness) {
			h.l.Subscribed(h.now)
			h.run(t, "offer o2 a1 4\nwait 100ms\nfailed #1")
		},
		"during a partition": func(t *testing.T, h *harness) {
			h.run(t, "unreachable #1\nwait 1s\noffer o2 a1 3\nwait 1s\nfailed #1")
		},
		"and removal of its job": func(t *testing.T, h *harness) {
			h.run(t, exit)
			if o := h.apply(Event{Removed: &Removed{Job: "www/prod/web"}}); o.Rejection != nil {
				t.Fatal(o.Rejection)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness()
			h.run(t, "lead\ncreate www/prod/web 1 service cpu=3 reschedule=false\nstart\nwait 1m\nlead\noffer o1 a1 1\nwait 1m")
			endTask(t, h)
			for size, wantWarning := range map[string]bool{"cpu=3": false, "cpu=5": true} {
				job := jobOf("www/prod/web", []string{"1", size})
				if reason := h.l.ExplainUnplaceable(h.now, &job); (reason != "") != wantWarning {
					t.Errorf("%s: got the reason %q, want a warning: %t", size, reason, wantWarning)
				}
			}
		})
	}
}
