package shim_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// TestTimerSlack checks that the runtime's threads have a large timer slack and that runs do
// not inherit it.
func TestTimerSlack(t *testing.T) {
	needs.Root(t) // to read the slack of another process
	slack := func(tid string) string {
		b, err := os.ReadFile("/proc/" + tid + "/timerslack_ns")
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(b))
	}
	f := start(t, withBinary(t))
	id := f.spawn("p", "cat /proc/self/timerslack_ns")
	f.waitEnded(id)
	if got, want := strings.TrimSpace(f.log(id, "stdout")), slack("self"); got != want {
		t.Errorf("the timers of a run have a slack of %s ns, want %s", got, want)
	}
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", f.cmd.Process.Pid))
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
