package supervisor

import (
	"net/http"
	"testing"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/readcount"
)

// Without cgroups, a check's leftover processes are searched for only among the task's
// processes. The number of processes on the host grows with the number of tasks that have
// checks.
func TestCommandCheckCostIgnoresHostProcesses(t *testing.T) {
	needs.Time(t)
	const others, times = 300, 20
	readcount.StartIdleProcesses(t, others)
	f := newFixture(t, taskOf(withCheck(shellProcess("web", "exec sleep 1000"), task.Check{Shell: "echo >> probes; setsid sleep 1000 &"})))
	f.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	f.start()
	probes := func() int { return len(f.readFile("probes")) }
	f.waitFor("two probes complete", func() bool { return probes() >= 2 }) // the first probe scans the whole task
	supervisorPid, first := f.lockHolder(f.dir.Lock()), probes()
	before := readcount.Reads(t, supervisorPid)
	f.waitFor("more probes complete", func() bool { return probes() >= first+times })
	if readsPerProbe := (readcount.Reads(t, supervisorPid) - before) / (probes() - first); readsPerProbe > others {
		t.Errorf("a probe made %d reads with %d unrelated processes on the host", readsPerProbe, others)
	}
	f.waitFor("only web and the leftover of the last probe are running", func() bool { return len(f.pidsWithArgument("sleep")) <= 2 })
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}
