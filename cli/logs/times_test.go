package logs

import (
	"strings"
	"testing"
	"time"
)

func TestParseTimeRange(t *testing.T) {
	zone := time.FixedZone("", 2*60*60)
	now := time.Date(2026, 3, 10, 9, 0, 0, 0, zone)
	format := func(at time.Time) string {
		if at.IsZero() {
			return "none"
		}
		return at.In(zone).Format("2 15:04:05")
	}
	for _, c := range []struct{ since, until, want string }{
		{"", "", "none to none"},
		{"0", "", "none to none"},
		{"90", "1m", "10 08:58:30 to 10 08:59:00"},
		{"3:15", "", "10 03:15:00 to none"},
		{"", "22:00:30", "none to 9 22:00:30"},
		{"23:00", "02:00", "9 23:00:00 to 10 02:00:00"},
		{"08:00", "10:00", "10 08:00:00 to 10 10:00:00"},
		{"3d", "02:00", "7 09:00:00 to 10 02:00:00"},
		{"2026-03-01 23:00", "01:00", "1 23:00:00 to 2 01:00:00"},
		{"yesterday 04:00", "today", "9 04:00:00 to 10 00:00:00"},
		{"2026-03-02", "2026-03-02T10:00:00.5Z", "2 00:00:00 to 2 12:00:00"},
		{"1 hour ago", "now", "10 08:00:00 to 10 09:00:00"},
		{"2 days ago", "02:00", "8 09:00:00 to 10 02:00:00"},
		{"1 hour 30 minutes ago", "5m ago", "10 07:30:00 to 10 08:55:00"},
		{"2026-03-02 10:00:00 UTC", "23:00 UTC", "2 12:00:00 to 3 01:00:00"},
		{"2026-03-02 03:00 -05:00", "Tue 2026-03-03 12:00 +00:00", "2 10:00:00 to 3 14:00:00"},
		{"Mon 03:00", "", "--since: invalid time"},
		{"1 month ago", "", "--since: invalid time"},
		{"1h", "2h", "--until must be later"},
		{"-1h", "", "--since: invalid time"},
		{"", "25:00", "--until: invalid time"},
		{"2026-02-30", "", "--since: invalid time"},
	} {
		since, until, err := parseTimeRange(c.since, c.until, now)
		got := format(since) + " to " + format(until)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("--since %q --until %q: got %q, want %q", c.since, c.until, got, c.want)
		}
	}
}
