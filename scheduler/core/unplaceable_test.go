package core

import "testing"

// The host has 4 CPUs, and the leader has only seen it with a task that uses 3.
func TestHostSizeIsUnknownAfterJobRemoval(t *testing.T) {
	h := newHarness()
	expectWarning := func(size string, want bool) {
		t.Helper()
		job := jobOf("www/prod/web", []string{"1", size})
		if reason := h.l.ExplainUnplaceable(h.now, &job); (reason != "") != want {
			t.Errorf("%s: got the reason %q, want a warning: %t", size, reason, want)
		}
	}
	h.run(t, "lead\ncreate www/prod/web 1 service cpu=3\nstart\nwait 1m\nlead\noffer o1 a1 1\nwait 1m\nkill www/prod/web\nkilled #1")
	expectWarning("cpu=3", false)
	expectWarning("cpu=9", true)

	if o := h.apply(Event{Removed: &Removed{Job: "www/prod/web"}}); o.Rejection != nil {
		t.Fatal(o.Rejection)
	}
	expectWarning("cpu=3", false)

	h.run(t, "offer o2 a1 3")
	expectWarning("cpu=3", false)
	expectWarning("cpu=9", true)
}
