package top

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/taskdir/usage"
)

func TestMemoryGrowth(t *testing.T) {
	for _, c := range []struct {
		before, after, limit int64 // MB
		elapsed              time.Duration
		want                 string
	}{
		{58, 60, 100, 30 * time.Second, "memory +4.0M/min, full in 10m00s at this rate"},
		{58, 60, -1, time.Minute, "memory +2.0M/min"},
		{58, 60, 100, time.Second, ""},
		{60, 58, 100, time.Minute, ""},
		{0, 60, 100, time.Minute, ""}, // a new process
	} {
		using := func(mb int64) usage.Reading {
			return usage.Reading{Usage: cgroup.Usage{Unreclaimable: mb << 20, MemoryLimit: c.limit << 20}}
		}
		task := Task{Rows: []usage.Row{{Stats: usage.ComputeStats(using(c.before), using(c.after), c.elapsed)}}}
		if got := task.formatNote(time.Time{}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
