package command_test

import (
	"os"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A command that times out before it has joined its v1 cgroups never runs.
func TestTimeoutBeforeJoiningCgroups(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	needs.Time(t)
	withAndWithoutCgroups(t, func(f *fixture) {
		prober := f.Prober(f.shell("c", "setsid -f sleep 1000; sleep 1000"))
		for i := range 40 {
			prober.Probe(time.Now().Add(time.Duration(i) * 100 * time.Microsecond))
		}
		if err := prober.Close(); err != nil {
			f.Error(err)
		}
	})
}

// A command that starts while the previous one with its name is still being killed waits for
// that, and is not killed with it.
func TestNameReuse(t *testing.T) {
	needs.Time(t)
	withAndWithoutCgroups(t, func(f *fixture) {
		for range 20 {
			old := f.Prober(f.shell("c", "setsid -f sleep 1000; echo x > began; sleep 1000"))
			go old.Probe(time.Now().Add(testTimeout))
			f.waitUntilStarted()
			closed := make(chan error)
			go func() { closed <- old.Close() }()
			if r := f.run(f.shell("c", "exit 7")); r.Exit != 7 {
				f.Errorf("got %+v, want exit status 7", r)
			}
			if err := <-closed; err != nil {
				f.Error(err)
			}
		}
	})
}

// If another program has removed a command's cgroup, the command gets a new one, and never runs
// in a different cgroup.
func TestCgroupRemoved(t *testing.T) {
	f := newFixture(t, newCgroupTree(t))
	prober := f.Prober(f.shell("c", "grep /checks/p-c /proc/self/cgroup"))
	defer prober.Close()
	f.probeUntilOK(prober)
	if err := f.tree.Check("c").Remove(t.Context()); err != nil {
		t.Fatal(err)
	}
	if result := prober.Probe(time.Now().Add(testTimeout)); result.Outcome != judge.OK {
		t.Errorf("got %+v, want OK", result)
	}
}

// waitUntilStarted waits for the file began in the sandbox, and removes it.
func (f *fixture) waitUntilStarted() {
	f.Helper()
	wait.Until(f, "the command to start", func() bool { return os.Remove(f.dir.Sandbox()+"/began") == nil })
}
