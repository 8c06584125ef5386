package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// maxHostsPerEvent is the maximum number of hosts that the leader drains or activates with one event.
const maxHostsPerEvent = 20_000

// drainSummary caches facts about all drains, so that a Decision need not scan them. It must be
// replaced when they change.
type drainSummary struct {
	announced bool      // the Mesos master has announced at least one drain
	checked   time.Time // time of the last scan that found no ended drain; zero if there was none
	next      time.Time // the first deadline or end after checked; zero if there is none
}

func summarizeDrains(drains map[string]*fsm.Drain) drainSummary {
	for _, d := range drains {
		if d.Announced {
			return drainSummary{announced: true}
		}
	}
	return drainSummary{}
}

// check returns the first maxHostsPerEvent hosts, by name, whose maintenance has ended. If there are
// none, next is valid afterward.
func (ds *drainSummary) check(now time.Time, drains map[string]*fsm.Drain) (ended []string) {
	now = now.Round(0) // the times of drains are wall-clock times
	wasChecked := !ds.checked.IsZero() && !now.Before(ds.checked)
	isDue := !ds.next.IsZero() && !now.Before(ds.next)
	if wasChecked && !isDue {
		return nil
	}
	ds.checked = time.Time{}
	ds.next = time.Time{}
	for host, d := range drains {
		end := drainEnd(d)
		if !end.IsZero() && !now.Before(end) {
			ended = append(ended, host)
		}
		for _, at := range [...]time.Time{end, d.Deadline} {
			if now.Before(at) {
				ds.next = timing.FirstDeadline(ds.next, at)
			}
		}
	}
	if len(ended) == 0 {
		ds.checked = now
	}
	slices.Sort(ended)
	return ended[:min(len(ended), maxHostsPerEvent)]
}
