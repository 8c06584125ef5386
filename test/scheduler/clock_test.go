package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// clockGuestEnv is set for the copy of the test binary that runs in a guest, whose clock it may set.
const clockGuestEnv = "DEWAR_TEST_CLOCK_GUEST"

// The wall clock of a host with a scheduler, an executor and a supervisor steps in both directions.
func TestClockSteps(t *testing.T) {
	if os.Getenv(clockGuestEnv) == "" {
		needs.FullCheck(t)
		needs.Guest(t)
		rerunWithOwnClock(t)
		return
	}
	f := newCluster(t, 1, false)
	f.node = f.newNode()
	f.node.bin = programs.Dir(t)
	f.startNode(f.node)
	web := f.create("web", 1, "exec sleep 1000")
	f.waitFor("the service to run", func() bool { return len(f.running(web)) == 1 })

	for i, step := range []time.Duration{time.Hour, -2 * time.Hour} {
		stepClock(t, step)
		f.update("web", 1, fmt.Sprint("exec sleep ", 1001+i), `"watch": "3s"`)
		if u := f.waitForUpdate(web); u.Status != "ROLLED_FORWARD" {
			t.Fatalf("after a step of %v, the update is %s", step, u.Status)
		}
	}

	// Nothing but the step can wake an idle leader within waitTimeout.
	due := time.Now().UTC().Add(3 * time.Hour)
	nightly := f.createCronJob("nightly", fmt.Sprintf("%d %d * * *", due.Minute(), due.Hour()))
	const shortTimers = 40 * time.Second
	time.Sleep(shortTimers)
	stepClock(t, time.Until(due))
	f.waitFor("the cron job to run", func() bool {
		var history v1.Tasks
		f.mustDo(http.MethodGet, nightly+"/history", nil, &history)
		return len(history.Tasks) > 0
	})
}

func stepClock(t *testing.T, step time.Duration) {
	t.Helper()
	now := unix.NsecToTimeval(time.Now().Add(step).UnixNano())
	if err := unix.Settimeofday(&now); err != nil {
		t.Fatal(err)
	}
}

// rerunWithOwnClock runs t in a new guest.
func rerunWithOwnClock(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(programs.Path(t, "test/vm"), "--", "env", clockGuestEnv+"=1", self, "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "DEWAR_BIN="+programs.Dir(t))
	output, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("the guest failed: %v\n%s", err, output)
	}
}
