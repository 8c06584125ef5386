package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func readEvents(t *testing.T, w io.Writer, lines ...string) results {
	t.Helper()
	r := newEventReader(rootLane, w)
	if err := r.readAll(strings.NewReader(strings.Join(lines, "\n"))); err != nil {
		t.Fatal(err)
	}
	return r.results
}

func TestEventReader(t *testing.T) {
	events, err := os.ReadFile("testdata/events.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	got := readEvents(t, &output, string(events))
	want := results{
		Lane: rootLane,
		Outcome: map[testID]outcome{
			{"m/good", "TestOne"}:      passed,
			{"m/good", "TestTwo"}:      skipped,
			{"m/good", "TestTwo/sub"}:  skipped,
			{"m/bad", "TestBad"}:       failed,
			{"m/panic", "TestPanics"}:  failed,
			{"m/panic", "TestNoEnd"}:   failed,
			{"m/panic", "TestNoWords"}: skipped,
		},
		SkipReason: map[testID]string{
			{"m/good", "TestTwo"}:      "needs: redis-server: at least 7",
			{"m/good", "TestTwo/sub"}:  "too slow here",
			{"m/panic", "TestNoWords"}: "no reason given",
		},
		Seconds:        map[testID]float64{},
		FailedPackages: []string{"m/bad", "m/unbuilt", "m/panic"},
		Crashed:        map[string]bool{"m/unbuilt": true, "m/panic": true},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
	golden, err := os.ReadFile("testdata/output.txt")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(golden), output.String()); diff != "" {
		t.Errorf("output (-want +got):\n%s", diff)
	}
}

func TestSlowest(t *testing.T) {
	r := readEvents(t, io.Discard,
		`{"Action":"pass","Package":"m","Test":"TestA","Elapsed":3.2}`,
		`{"Action":"fail","Package":"m","Test":"TestB/sub","Elapsed":9}`,
		`{"Action":"fail","Package":"m","Test":"TestB","Elapsed":9.6}`,
		`{"Action":"pass","Package":"m","Test":"TestC","Elapsed":0.5}`,
		`{"Action":"pass","Package":"n","Test":"TestD","Elapsed":2}`,
	)
	if got, want := r.slowest(2), "TestB 10 s, TestA 3 s"; got != want {
		t.Errorf("slowest(2) = %q, want %q", got, want)
	}
}

func TestLeakedEvent(t *testing.T) {
	r := readEvents(t, io.Discard, `{"Action":"leaked","Output":"17 18"}`)
	if want := []string{"17", "18"}; !cmp.Equal(want, r.Leaked) {
		t.Errorf("Leaked = %q, want %q", r.Leaked, want)
	}
}

func TestHungGuestFailsItsLane(t *testing.T) {
	for _, tt := range []struct {
		script      string
		idleTimeout time.Duration
		timedOut    bool
	}{
		{"echo booting", time.Minute, false},
		{"exec sleep 1000", time.Millisecond, true},
		{"exit 124", time.Minute, true},
	} {
		l := &lane{name: "v1", guestArgv: []string{"sh", "-c", tt.script}, idleTimeout: tt.idleTimeout}
		r, err := l.runOnce(io.Discard, options{})
		if err != nil || r.TimedOut != tt.timedOut {
			t.Fatalf("%s: TimedOut = %v, %v; want %v", tt.script, r.TimedOut, err, tt.timedOut)
		}
		if failed := len(r.problems(nil)) > 0; failed != tt.timedOut {
			t.Errorf("%s: lane failed = %v, want %v", tt.script, failed, tt.timedOut)
		}
	}
}

func TestAcceptedDifferences(t *testing.T) {
	finish := func(pkg, test, output string) string {
		return fmt.Sprintf(`{"Action": "output", "Package": %[1]q, "Test": %[2]q, "Output": %[3]q}
			{"Action": "fail", "Package": %[1]q, "Test": %[2]q}`, pkg, test, output+"\n")
	}
	r := newEventReader(releasedLane, io.Discard)
	r.accept = func(_ testID, output string) bool { return strings.Contains(output, "reworded") }
	events := []string{
		finish("same", "TestA/hint", "reworded"), finish("same", "TestA", ""), finish("same", "", "FAIL"),
		finish("broken", "TestA/hint", "reworded"), finish("broken", "TestA/status", "status 5"), finish("broken", "TestA", ""), finish("broken", "", "FAIL"),
		finish("panics", "TestA", "panic: reworded"), finish("panics", "", "FAIL"),
		finish("exits", "TestA", "reworded"), finish("exits", "", "exit status 2"),
	}
	if err := r.readAll(strings.NewReader(strings.Join(events, "\n"))); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"broken", "panics", "exits"}, r.results.FailedPackages); diff != "" {
		t.Errorf("failed packages (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]testID{{"broken", "TestA"}, {"panics", "TestA"}}, r.results.failedTests()); diff != "" {
		t.Errorf("failed tests (-want +got):\n%s", diff)
	}
}
