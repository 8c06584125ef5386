package web

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// These tests take their reports and overviews from this tree's executor and observer. The summaries in
// instance_test.go have only sentences, like those of 0.15, and must not change.

func TestBannerOfSupervisedHang(t *testing.T) {
	const failure = "check web/up is unhealthy: 3 consecutive failures; last probe: timed out"
	hang := func(t *testing.T, failedProbes int) *supervisedTask {
		s := newSupervisedTask(t, "processes: [{name: web, cmdline: serve, restart: always, checks: [{name: up, shell: ping, initial_interval: 0s}]}]")
		s.probe(judge.OK, "")
		for range failedProbes {
			s.probe(judge.Fail, "timed out")
		}
		return s
	}
	restart := func(t *testing.T) *supervisedTask {
		s := hang(t, 3)
		s.exit(0, "", "")
		s.advance(time.Minute)
		return s
	}
	t.Run("first failed probe", func(t *testing.T) {
		hang(t, 1).observedPage().expectBanner("check web/up failed its last probe: timed out")
	})
	t.Run("stopping", func(t *testing.T) {
		page := hang(t, 3).observedPage().expectBanner("check web/up is failing: timed out", "web is being stopped")
		page.expect(200, "fail (3 consecutive failures);", "see the cause")
	})
	t.Run("stopping without an observer", func(t *testing.T) {
		hang(t, 3).do("deploy", shopPage, nil).expectBanner("check web/up is failing: timed out", "web is being stopped")
	})
	t.Run("restarted", func(t *testing.T) {
		s := restart(t)
		s.probe(judge.Fail, "connection refused")
		page := s.observedPage().expectBanner(failure, "since the restart, check web/up is failing: connection refused")
		page.expect(200, "stopped by a failing check", "starting after a restart").expectAbsent("status 0")
	})
	t.Run("restarted without an observer", func(t *testing.T) {
		restart(t).do("deploy", shopPage, nil).expectBanner(failure, "since the restart, check web/up has not passed yet")
	})
}

func TestBannerOfSupervisedMaxRuntime(t *testing.T) {
	exceed := func(t *testing.T) *supervisedTask {
		s := newSupervisedTask(t, "processes: [{name: web, cmdline: serve, restart: always, max_runtime: 1m}]")
		s.advance(time.Minute)
		return s
	}
	t.Run("stopping", func(t *testing.T) {
		exceed(t).observedPage().expectBanner("web is being stopped: max_runtime exceeded")
	})
	t.Run("being killed", func(t *testing.T) {
		s := exceed(t)
		s.advance(time.Minute)
		s.observedPage().expectBanner("web is being stopped: ")
	})
	t.Run("stopped", func(t *testing.T) {
		s := exceed(t)
		s.exit(0, "", "")
		s.observedPage().expect(200, "stopped at max_runtime")
	})
}

func TestBannerOfSupervisedReadyTimeout(t *testing.T) {
	for _, condition := range []string{"ready", "healthy"} {
		timeOut := func(t *testing.T) *supervisedTask {
			s := newSupervisedTask(t, "processes: [{name: web, cmdline: serve, restart: always, ready_timeout: 1m, checks: [{name: up, role: readiness, shell: ping}]}, "+
				"{name: next, cmdline: work, after: [{process: web, when: "+condition+"}]}]")
			s.probe(judge.Fail, "no route")
			s.advance(time.Minute)
			return s
		}
		t.Run(condition+"/stopping", func(t *testing.T) {
			timeOut(t).observedPage().expectBanner("check web/up is failing: no route", "web is being stopped: not ")
		})
		t.Run(condition+"/stopped", func(t *testing.T) {
			s := timeOut(t)
			s.exit(0, "", "")
			page := s.observedPage().expectBanner("check web/up is failing: no route", "web was not "+condition+" within 1m", "web failed and is waiting")
			page.expect(200, "stopped at ready_timeout")
		})
	}
}

func TestBannerSetsOffSupervisedOutput(t *testing.T) {
	for name, test := range map[string]struct {
		policy, stdout, stderr string
		want                   []string
	}{
		"process with both streams": {policy: "restart: always", stdout: "out", stderr: "err", want: []string{"web exited", "stderr: ", "stdout: ", "web failed and is waiting"}},
		"task with stderr":          {policy: "max_failures: 1", stderr: "err", want: []string{"Web exited", "stderr: ", "no retries left"}},
		"task with both streams":    {policy: "max_failures: 1", stdout: "out", stderr: "err", want: []string{"Web exited", "stderr: ", "stdout: ", "no retries left"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSupervisedTask(t, "processes: [{name: web, cmdline: serve, "+test.policy+"}]")
			s.exit(3, test.stdout, test.stderr)
			s.observedPage().expectBanner(test.want...)
		})
	}
}

// The advice is part of a sentence of "dewar job why".
func TestBannerKeepsAdviceAboutPreviousTask(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: f.taskID(shopKey, 0), Agent: "a1", Host: "a1"}})
	f.reportShop(fsm.Reported{Status: fsm.TaskFailed, Message: "Executor terminated", Reason: "REASON_EXECUTOR_TERMINATED"})
	f.do("read", shopPage, nil).expect(200, "the previous task failed: Executor terminated", "check that dewar-shim").
		expectAbsent("REASON_")
}
