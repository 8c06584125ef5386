package web

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
)

// Constantly changing pages are refreshed every second, unless that is too expensive.
func TestPacerLimitsRefreshRate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var p Pacer[int]
		for _, c := range []struct {
			pages int
			cost  time.Duration
			want  int // fetches per page per minute
		}{{100, 5 * time.Millisecond, 6}, {1, 5 * time.Millisecond, 60}, {1, 3 * time.Second, 2}} {
			time.Sleep(time.Minute) // let the previous pages expire
			seen, fetched := make(map[int]string), 0
			for range 60 {
				for page := range c.pages {
					if current := p.Stamp(page, time.Now(), time.Now().String); current != seen[page] {
						seen[page] = current
						fetched++
						p.Charge(page, c.cost)
					}
				}
				time.Sleep(time.Second)
			}
			if limit := c.want * c.pages; fetched > limit || fetched < limit*3/4 { // stamps take real time
				t.Errorf("%d pages of %s each: got %d fetches, want about %d", c.pages, c.cost, fetched, limit)
			}
		}
	})
}
