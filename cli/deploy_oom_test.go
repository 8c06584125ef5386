package cli

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// workerPool is a server that outlives its workers. It is ready once {{ready}} succeeds.
const workerPool = `
name: shop
processes:
  - name: web
    cmdline: "for worker in 1 2 3; do echo password=hunter2; {{worker}}; done; touch recycled; exec sleep 600"
    resources: {ram: 32MB}
    check: {role: readiness, interval: 500ms, timeout: 1m, shell: "test -e recycled && {{ready}}"}
`

func TestDeploymentReportsOOMKillsOfWorkers(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	if host, err := cgroup.Detect(); err != nil || !host.Controllers["memory"].Usable {
		t.Skip(needs.ReasonKernel + "a memory cgroup")
	}
	t.Parallel()
	const greedyWorker = load.MemoryHog
	const kill = "a child process of web was killed: out of memory"
	s := newShell(t)
	t.Cleanup(func() { s.runPiped("kill", "--now", "shop") })
	file := s.writeTaskFile(workerPool)
	deploy := func(worker, ready string, flags ...string) []string {
		return append([]string{"run", "--detach", "--replace", "--timeout", "2m", "--bind", "worker=" + worker, "--bind", "ready=" + ready, file}, flags...)
	}

	// A pool that kills its own workers is healthy.
	output, status := s.runPiped(deploy("timeout -s KILL 0.1 sleep 600", "true", "--atomic", "--watch", "0")...)
	if status != 0 {
		t.Fatalf("got exit status %d, want 0:\n%s", status, output)
	}
	for _, unwanted := range []string{"out of memory", "hunter2", "despite"} {
		if strings.Contains(output, unwanted) {
			t.Errorf("got\n%swant no %q", output, unwanted)
		}
	}

	// The kills do not change the verdict.
	isRecorded := programs.Path(t, "dewar") + " status --root " + s.dir + "/tasks shop | grep -q 'out of memory'"
	s.requireOutput("warning: "+kill, deploy(greedyWorker, isRecorded, "--wait")...)
	p := s.startPiped(deploy(greedyWorker, isRecorded, "--atomic", "--watch", "0")...)
	p.waitForStderr("warning: " + kill)
	p.waitForStderr("accepted despite the warnings above")
	p.assertExitCode(0)

	// They appear during the wait, and in the reason for the undo.
	s.requireOutput("shop", deploy("true", "true", "--wait")...)
	p = s.startPiped(deploy(greedyWorker, "false", "--atomic", "--timeout", "14s")...)
	p.waitForStderr("warning: " + kill)
	p.waitForStderr(" ACTIVE: ") // the explanation that ends the wait
	p.assertExitCode(cmdio.ExitFailed)
	s.requireOutput("undone: "+kill, "history", "shop")
}
