package leader

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"
)

// stepWallClock returns what time.Now would return instead of now if the wall clock had just been set. Package
// time cannot change one reading alone, so this restores the monotonic one, in the second word of a Time.
func stepWallClock(t *testing.T, now time.Time, step time.Duration) time.Time {
	t.Helper()
	stepped := now.Add(step)
	(*[2]int64)(unsafe.Pointer(&stepped))[1] = (*[2]int64)(unsafe.Pointer(&now))[1]
	if stepped.Sub(now) != 0 || stepped.Round(0).Sub(now) != step {
		t.Fatalf("stepping %v by %v gives %v: the layout of time.Time has changed", now, step, stepped)
	}
	return stepped
}

// sleepUntil runs the leader as the scheduler's loop does, which sleeps on the monotonic clock. It returns when
// done accepts a Decision whose events have been applied, or at the limit, and reports how long it has slept.
func (h *harness) sleepUntil(limit time.Duration, done func(*Decision) bool) time.Duration {
	start := h.now
	for h.now.Sub(start) < limit {
		h.l.unassigned = nil // the assign command names no host
		d := h.l.Decide(h.now)
		for _, e := range d.Events {
			h.apply(e)
		}
		if done(&d) {
			break
		}
		if len(d.ReportRequests) > 0 {
			h.respond()
		} else if len(d.Events) == 0 {
			h.now = h.now.Add(min(d.Wake.Sub(h.now), limit-h.now.Sub(start)))
		}
	}
	return h.now.Sub(start)
}

// play executes commands, and lets the leader decide after each. "sleep 1m" lets that time pass.
func (h *harness) play(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		if text, isSleep := strings.CutPrefix(command, "sleep "); isSleep {
			duration, err := time.ParseDuration(text)
			must(err)
			h.sleepUntil(duration, func(*Decision) bool { return false })
			continue
		}
		h.out.Reset()
		h.execute(command)
		if strings.HasPrefix(h.out.String(), "refused") {
			t.Fatalf("%s: %s", command, &h.out)
		}
		if h.l != nil {
			h.sleepUntil(time.Second, func(d *Decision) bool { return len(d.Events) == 0 })
		}
	}
}

// launchesOnSecondAgent reports whether a Decision launches a task. Agent a2 responds to each revive with an offer.
func launchesOnSecondAgent(h *harness, d *Decision) bool {
	if d.Revive {
		h.execute("offer " + h.now.Format(time.RFC3339Nano) + " a2 4")
	}
	return len(d.Launches) > 0
}

// A timer that starts after a step of the wall clock lasts as long as usual, whichever timers are older.
func TestTimersAfterClockStep(t *testing.T) {
	const web = "www/prod/web"
	for _, test := range []struct {
		name          string
		before, after []string
		done          func(*harness, *Decision) bool
		want          time.Duration
	}{
		{
			name:   "watch of an update",
			before: []string{"create www/prod/web 1 service", "start", "lead", "sleep 20s"},
			after:  []string{"update www/prod/web 1 cpu=2 watch=3s", "killed #1", "start"},
			done:   func(h *harness, _ *Decision) bool { return h.s.Jobs[web].Update == nil },
			want:   3 * time.Second,
		},
		{
			name: "first second of a restarted task",
			before: []string{
				"create www/prod/web 2 service", "start", "lead", "sleep 20s",
				"restart www/prod/web at_once=2", "killed #1", "killed #2", "sleep 7m",
			},
			after: []string{"assign #3 a1", "running #3"},
			done:  func(h *harness, _ *Decision) bool { return h.l.rollouts[web].passed[0] },
			want:  minUncheckedRun,
		},
		{
			name:   "deadline of a drain while another task is slow to stop",
			before: []string{"create www/prod/web 2 service", "start", "lead", "kill www/prod/web 0", "sleep 130s"},
			after:  []string{"drain host-a2 timeout=10s"},
			done: func(_ *harness, d *Decision) bool {
				return slices.ContainsFunc(d.Kills, func(k Kill) bool { return k.Urgency == StopPromptly })
			},
			want: 10 * time.Second,
		},
		{
			name:   "wait for the previous host",
			before: []string{"create www/prod/web 1 service volume", "start", "lead", "sleep 20s"},
			after:  []string{"restart www/prod/web unpaced", "killed #1", "offer o1 a2 4"},
			done:   launchesOnSecondAgent,
			want:   previousHostWait,
		},
		{
			name: "backoff after a drop while another job waits for a reservation",
			before: []string{
				"create www/prod/db 1 service storage", "volume www/prod/db/0 a1", "start", "lead", "sleep 20s",
				"update www/prod/db 1 storage cpu=2",
			},
			after: []string{"create www/prod/web 1 service", "assign #2 a2", "lost #2 REASON_EXECUTOR_TERMINATED", "offer o1 a2 4"},
			done:  launchesOnSecondAgent,
			want:  initialDropBackoff,
		},
	} {
		for _, step := range []time.Duration{0, 4 * time.Minute, 24 * time.Hour, -4 * time.Minute, -24 * time.Hour} {
			t.Run(test.name+"/"+step.String(), func(t *testing.T) {
				h := newHarness()
				h.now = time.Now()
				h.play(t, test.before...)
				h.now = stepWallClock(t, h.now, step)
				h.play(t, "sleep 1ms")
				h.play(t, test.after...)
				got := h.sleepUntil(time.Hour, func(d *Decision) bool { return test.done(h, d) })
				if got != test.want {
					t.Errorf("the timer took %v, want %v", got, test.want)
				}
			})
		}
	}
}

// The times in the history of an update are not corrected when the clock is set back.
func TestReservationTimesOutAfterClockIsSetBack(t *testing.T) {
	h := newHarness()
	h.now = time.Now()
	h.play(t, "create www/prod/web 1 service storage", "volume www/prod/web/0 a1", "start", "lead", "sleep 10m",
		"update www/prod/web 1 storage cpu=2 start_timeout=2m", "sleep 20s")
	h.now = stepWallClock(t, h.now, -24*time.Hour)
	got := h.sleepUntil(time.Hour, func(*Decision) bool {
		u := h.s.Jobs["www/prod/web"].Update
		return u == nil || !u.Reserving
	})
	if want := 2 * time.Minute; got != want {
		t.Errorf("the update gave up %v after the step, want %v", got, want)
	}
}
