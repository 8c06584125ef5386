package shim_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/needs"
)

// TestTimerSlack: the timers of the runtime's threads may be late, those of a run may not.
func TestTimerSlack(t *testing.T) {
	needs.Root(t) // to read the slack of another process
	slack := func(tid string) string {
		b, err := os.ReadFile("/proc/" + tid + "/timerslack_ns")
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(b))
	}
	r := start(t, withBinary(t))
	id := r.spawn("p", "cat /proc/self/timerslack_ns")
	r.ended(id)
	if got, want := strings.TrimSpace(r.log(id, "stdout")), slack("self"); got != want {
		t.Errorf("the timers of a run have a slack of %s ns, want %s", got, want)
	}
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", r.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		if slack(thread.Name()) == "4000000" {
			return
		}
	}
	t.Error("no thread of the shim has a slack of 4 ms")
}
