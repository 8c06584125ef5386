package cmdio

import (
	"testing"
	"time"
)

func TestDurationFlag(t *testing.T) {
	for input, want := range map[string]time.Duration{"14d": 14 * 24 * time.Hour, "0.5d": 12 * time.Hour, "90": 90 * time.Second, "1h30m": 90 * time.Minute, "0": 0} {
		var d Duration
		if err := d.Set(input); err != nil || time.Duration(d) != want {
			t.Errorf("Set(%q) = %v, %v; want %v", input, time.Duration(d), err, want)
		}
	}
	for _, input := range []string{"", "d", "-1", "-1d", "xd", "soon", "1e9d"} {
		var d Duration
		if err := d.Set(input); err == nil {
			t.Errorf("Set(%q) = %v, want an error", input, time.Duration(d))
		}
	}
}
