package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// The scheduler is killed before or after a write or a call to the master while a batch job runs.
// Each task exit is logged before it is acknowledged, and none is lost, so no instance runs twice.
func TestBatchRunsOnce(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	want := soak.Promised(t, 5, 300)
	soak.Record(t, "death of the scheduler before or after a write or a call to the master, while a batch job runs", want, "every instance ran once")
	f := newStableFixture(t, 2, true)
	for n := range want {
		f.kill()
		f.start(fmt.Sprintf("DEWAR_CRASH_AT=%d", 1+f.rng.IntN(60)))
		name := fmt.Sprintf("once%dx", n)
		created := make(chan string, 1)
		go func() { created <- f.createBatch(name, 4, "exit 0") }()
		select {
		case <-f.exited:
		case <-time.After(2 * time.Second): // the crash point was not reached
			f.kill()
		}
		f.start()
		job := <-created
		f.waitFor("the end of "+name, func() bool { return len(f.tasks(job, "FINISHED")) == 4 })
		if ran := f.countStartedTasks(name); ran != 4 {
			f.logHistory()
			t.Fatalf("4 instances ran %d times", ran)
		}
	}
}
