package pages

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// TestPace: pages that change all the time are renewed every second, unless that costs too much.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pace
		for _, c := range []struct {
			pages int
			cost  time.Duration
			want  int // of each page in a minute
		}{{100, 5 * time.Millisecond, 6}, {1, 5 * time.Millisecond, 60}, {1, 3 * time.Second, 2}} {
			time.Sleep(time.Minute) // the pages before are closed
			seen, fetched := make(map[openPage]string), 0
			for range 60 {
				for i := range c.pages {
					page := openPage{path: fmt.Sprint(i)}
					if is := p.stamp(page, time.Now(), time.Now().String); is != seen[page] {
						seen[page] = is
						fetched++
						p.spend(page, c.cost)
					}
				}
				time.Sleep(time.Second)
			}
			if most := c.want * c.pages; fetched > most || fetched < most*3/4 { // stamps take real time
				t.Errorf("%d pages of %s each were fetched %d times", c.pages, c.cost, fetched)
			}
		}
	})
}
