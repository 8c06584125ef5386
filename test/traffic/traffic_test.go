package traffic

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

const eventsPerCluster = 3

func TestNoRequestFails(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	needs.Time(t)
	for _, program := range Programs {
		needs.Program(t, program)
	}
	bin := programs.Dir(t)
	var wg sync.WaitGroup
	for _, target := range Targets {
		events := slices.DeleteFunc(slices.Clone(Events), func(e Event) bool { return e.Fault || !slices.Contains(e.Targets, target) })
		for part := range slices.Chunk(events, eventsPerCluster) {
			wg.Go(func() { // the clusters mostly wait, so -parallel need not limit them
				t.Run(target+" from "+part[0].Name, func(t *testing.T) { checkEvents(t, bin, target, part) })
			})
		}
	}
	wg.Wait()
}

func checkEvents(t *testing.T, bin, target string, events []Event) {
	shop, err := Start(bin, "../../examples/shop", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := shop.Close(); err != nil {
			t.Error(err)
		}
	}()
	load := Load{Rate: 6, Timeout: time.Minute, CacheDNS: 2 * time.Second} // leaves time for a busy host
	for _, event := range events {
		t.Run(event.Name, func(t *testing.T) {
			result, err := shop.Measure(event, target, load)
			t.Logf("%d of %d requests failed", len(result.Failures), result.Sent)
			if err := errors.Join(append(result.Failures, err)...); err != nil || result.Sent == 0 {
				t.Errorf("%v\n%s", err, shop.ProxyLog())
			}
		})
	}
}
