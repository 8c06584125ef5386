package keyed

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
)

func TestSemaphore(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var s Semaphore[string]
		releaseA, okA := s.TryAcquire("a", 1)
		releaseB, okB := s.TryAcquire("b", 1)
		if _, again := s.TryAcquire("a", 1); !okA || !okB || again {
			t.Fatalf("acquired a: %t, b: %t, a again: %t", okA, okB, again)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.Acquire(ctx, "a", 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v while the slot is taken", err)
		}
		time.AfterFunc(time.Second, releaseA)
		release, err := s.Acquire(t.Context(), "a", 1)
		if err != nil {
			t.Fatal(err)
		}
		release()
		releaseB()
		synctest.Wait()
		if len(s.keys) > 0 {
			t.Errorf("unused keys remain: %v", s.keys)
		}
	})
}
