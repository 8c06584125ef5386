// Package cron computes when a cron schedule is due. It parses the five fields of crontab(5),
// or a nickname such as @daily, and follows Debian's cron:
//
//   - Both 0 and 7 mean Sunday.
//   - If neither the day of the month nor the day of the week starts with *, either may
//     match; otherwise both must.
//   - When the clock moves forward, a skipped time is due right after the gap. When it moves
//     back, a repeated time is due only once, the first time. Schedules whose minute or hour
//     starts with * follow the wall clock: they are due whenever it matches.
//
// The package neither reads the clock nor runs anything.
//
// It does not use robfig/cron, which differs from crontab(5) in all three of these rules.
package cron
