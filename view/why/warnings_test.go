package why

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/taskdir"
)

func TestRecurringErrors(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, c := range []struct {
		name, text string
		secondsAgo []int
		want       int
	}{
		{"recurring", "ERROR: read only", []int{30, 20, 10}, 1},
		{"busy log", "ERROR: read only", []int{0, 0, 0}, 1},
		{"twice", "ERROR: read only", []int{20, 10}, 0},
		{"one burst", "ERROR: read only", []int{30, 30, 30}, 0},
		{"over", "ERROR: read only", []int{630, 620, 610}, 0},
		{"warning", "WARNING: cannot cache", []int{30, 20, 10}, 0},
		{"stack frame", "\tat Main.fail", []int{30, 20, 10}, 0},
		{"no error", "GET / 200", []int{30, 20, 10}, 0},
	} {
		var lines []taskdir.Line
		for _, seconds := range c.secondsAgo {
			at := now.Add(-time.Duration(seconds) * time.Second)
			lines = append(lines, taskdir.Line{At: at, Text: c.text + " at " + at.Format(time.TimeOnly)})
		}
		got := recurringErrors(lines, now)
		if len(got) != c.want || (c.want > 0 && got[0].Text != lines[len(lines)-1].Text) {
			t.Errorf("%s: got %v, want %d with the latest text", c.name, got, c.want)
		}
	}
}
