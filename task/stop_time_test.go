package task

import (
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestStopShare(t *testing.T) {
	const s = Duration(time.Second)
	for name, c := range map[string]struct{ left, span, rest, want Duration }{
		"enough time for all":             {30 * s, 20 * s, 10 * s, 20 * s},
		"slightly short":                  {30*s - 1, 20 * s, 10 * s, 20*s - 1},
		"proportional":                    {10 * s, 10 * s, 40 * s, 2 * s},
		"half":                            {10 * s, 90 * s, 20 * s, 5 * s},
		"later steps are fully covered":   {10 * s, 90 * s, 1 * s, 9 * s},
		"no later steps":                  {10 * s, 90 * s, 0, 10 * s},
		"no time left":                    {-5 * s, 10 * s, 10 * s, 0},
		"forever":                         {10 * s, math.MaxInt64, math.MaxInt64, 5 * s},
		"nothing needed and no time left": {-1, 0, 0, 0},
	} {
		if got := StopShare(c.left, c.span, c.rest); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// A step never gets less time if the budget or its own span grows.
func TestStopShareGrows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		spans := rapid.Custom(func(t *rapid.T) Duration { return Duration(rapid.Int64Range(0, math.MaxInt64/4).Draw(t, "span")) })
		left, span, rest, more := spans.Draw(t, "left"), spans.Draw(t, "step"), spans.Draw(t, "rest"), spans.Draw(t, "more")
		got := StopShare(left, span, rest)
		if got < 0 || got > min(left, span) || StopShare(left+more, span, rest) < got || StopShare(left, span+more, rest) < got {
			t.Fatalf("%d of %d for %d before %d", got, left, span, rest)
		}
	})
}

// A chain through a step is only a warning, and the steps themselves need no time.
func TestStopChainThroughSteps(t *testing.T) {
	for _, c := range []struct {
		name    string
		edges   []When // between consecutive processes, which have the default timeouts
		hook    bool   // the last process has a pre_stop of 15 seconds
		warning string
	}{
		{name: "batch", edges: []When{WhenSuccess, WhenExit, WhenSuccess, WhenSuccess}},
		{name: "steps and a server", edges: []When{WhenSuccess, WhenSuccess}, hook: true},
		{name: "three servers", edges: []When{WhenStarted, WhenSuccess, WhenSuccess, WhenStarted}},
		{name: "four servers", edges: []When{WhenStarted, WhenStarted, WhenExit, WhenStarted}, warning: "can take 40s"},
		{name: "two servers and a hook", edges: []When{WhenStarted, WhenSuccess}, hook: true,
			warning: `35s (15s for pre_stop of "2", 10s for stop_timeout of "2", 10s for stop_timeout of "0")`},
	} {
		t.Run(c.name, func(t *testing.T) {
			def := DefaultTask()
			def.Name = "t"
			for i := range len(c.edges) + 1 {
				p := DefaultProcess()
				p.Name = strconv.Itoa(i)
				p.Cmdline = "true"
				if i > 0 {
					p.After = []Edge{{Process: strconv.Itoa(i - 1), When: c.edges[i-1]}}
				}
				if c.hook && i == len(c.edges) {
					p.PreStop = &PreStop{Cmdline: "true", Timeout: 15e9}
				}
				def.Processes = append(def.Processes, p)
			}
			if err := def.Validate().Err(); err != nil {
				t.Fatal(err)
			}
			var got string
			for _, w := range def.Warnings() {
				got += w.Sentence
			}
			if (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
				t.Errorf("got warning %q, want %q", got, c.warning)
			}
		})
	}
}
