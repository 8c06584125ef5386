package cron

import (
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // embeds the time zone database for hosts and images that lack one
)

// Schedule is a set of times.
type Schedule struct {
	minute, hour, day, month, weekday uint64 // bit sets
	matchBothDays                     bool   // both the day of the month and the day of the week must match
	wildcardTime                      bool   // the minute or the hour begins with *
	zone                              *time.Location
}

var nicknames = map[string]string{
	"@yearly":   "0 0 1 1 *",
	"@annually": "0 0 1 1 *",
	"@monthly":  "0 0 1 * *",
	"@weekly":   "0 0 * * 0",
	"@daily":    "0 0 * * *",
	"@midnight": "0 0 * * *",
	"@hourly":   "0 * * * *",
}

// Parse parses a schedule in the named time zone, such as Europe/Berlin; "" means UTC.
func Parse(text, zone string) (*Schedule, error) {
	location, err := Zone(zone)
	if err != nil {
		return nil, err
	}
	expanded := strings.TrimSpace(text)
	if strings.HasPrefix(expanded, "@") {
		expanded = nicknames[strings.ToLower(expanded)]
		if expanded == "" {
			return nil, fmt.Errorf("invalid schedule %q: expected @hourly, @daily, @weekly, @monthly or @yearly", text)
		}
	}
	parts := strings.Fields(expanded)
	if len(parts) != 5 || strings.Contains(expanded, "=") {
		return nil, fmt.Errorf("invalid schedule %q: expected five fields: minute, hour, day of month, month and day of week (example: 30 2 * * 1-5)", text)
	}
	s := &Schedule{zone: location}
	for i, set := range []*uint64{&s.minute, &s.hour, &s.day, &s.month, &s.weekday} {
		if *set, err = fields[i].parse(parts[i]); err != nil {
			return nil, fmt.Errorf("invalid %s in %q: %w", fields[i].name, text, err)
		}
	}
	s.matchBothDays = isWildcard(parts[2]) || isWildcard(parts[4])
	s.wildcardTime = isWildcard(parts[0]) || isWildcard(parts[1])
	if s.Next(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).IsZero() {
		return nil, fmt.Errorf("schedule %q never runs: no such date exists", text)
	}
	return s, nil
}

// Zone returns the named time zone; "" means UTC.
func Zone(name string) (*time.Location, error) {
	if name == "Local" {
		return nil, fmt.Errorf("time zone %q differs between hosts; use a name such as Europe/Berlin", name)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("unknown time zone %q (example: Europe/Berlin)", name)
	}
	return zone, nil
}

// Location returns the schedule's time zone, with the rules that it had when the schedule was parsed.
func (s *Schedule) Location() *time.Location { return s.zone }

func isWildcard(field string) bool { return field[0] == '*' || field[0] == '?' }
