package logs

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// parseTimeRange parses --since and --until in the time zone of now. An empty value yields the zero
// time. A clock time without a date is its latest occurrence, but in --until it is the first one
// after a --since that is not a duration.
func parseTimeRange(sinceFlag, untilFlag string, now time.Time) (since, until time.Time, err error) {
	clockAfter := now.AddDate(0, 0, -1)
	since, err = parseTime(sinceFlag, now, clockAfter)
	if err != nil {
		return since, until, fmt.Errorf("--since: %w", err)
	}
	if _, err := parseAge(sinceFlag); err != nil && !since.IsZero() {
		clockAfter = since.In(now.Location())
	}
	until, err = parseTime(untilFlag, now, clockAfter)
	if err != nil {
		return since, until, fmt.Errorf("--until: %w", err)
	}
	if !until.IsZero() && !until.After(since) {
		return since, until, errors.New("--until must be later than --since")
	}
	return since, until, nil
}

var (
	weekdayRE     = regexp.MustCompile(`^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun) (\d{4}-)`) // as in "dewar cron history"
	spelledUnitRE = regexp.MustCompile(` ?(?:(s)ec(?:ond)?|(m)in(?:ute)?|(h)our|(d)ay)s? ?`)
)

// parseAge parses a duration, which may also be written as in "1 hour ago".
func parseAge(value string) (task.Duration, error) {
	return task.ParseDuration(spelledUnitRE.ReplaceAllString(strings.TrimSuffix(value, " ago"), "$1$2$3$4"))
}

// parseTime parses a duration before now, a date with an optional time, or a clock time, which is
// its first occurrence after clockAfter. A zero duration means no limit.
func parseTime(value string, now, clockAfter time.Time) (time.Time, error) {
	age, err := parseAge(value)
	switch {
	case value == "" || (err == nil && age == 0):
		return time.Time{}, nil
	case value == "now":
		return now, nil
	case err == nil && age > 0:
		return now.Add(-time.Duration(age)), nil
	}
	zone := now.Location()
	clock, isUTC := strings.CutSuffix(weekdayRE.ReplaceAllString(value, "$1"), " UTC")
	if isUTC {
		zone = time.UTC
	}
	date := func(t time.Time, days int) string { return t.In(zone).AddDate(0, 0, days).Format(time.DateOnly) }
	normalized := strings.NewReplacer("today", date(now, 0), "yesterday", date(now, -1), "T", " ", " +", "+", " -", "-").Replace(clock)
	for _, layout := range []string{time.DateOnly, time.DateOnly + " 15:04", time.DateOnly + " 15:04Z07:00", time.DateTime, time.DateTime + "Z07:00"} {
		if t, err := time.ParseInLocation(layout, normalized, zone); err == nil {
			return t, nil
		}
		for days := range 2 {
			if t, err := time.ParseInLocation(layout, date(clockAfter, days)+" "+normalized, zone); err == nil && t.After(clockAfter) {
				return t, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf(`invalid time %s (examples: 20m, 03:15, yesterday, "2026-12-24 03:15")`, task.Quote(value))
}
