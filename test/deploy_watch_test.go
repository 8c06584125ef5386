package test

import (
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// startWatch deploys the version "new", and returns when it is being watched.
func (s *shop) startWatch(length string, flags ...string) *ciJob {
	job := s.startJob(s.deployArgs("new", append(flags, "--atomic", "--watch", length)...)...)
	job.awaitOutput("watching task")
	s.awaitEvents("old stops", "new starts", "new serves")
	s.clearEvents()
	return job
}

// crashServer kills the server as soon as the task is ready with the given run.
func (s *shop) crashServer(run int) {
	var v *taskdir.View
	wait.UntilWithin(s.t, stepTimeout, "the server", func() bool {
		var err error
		v, err = taskdir.Read(s.active())
		return err == nil && v.Summary().Ready && v.State.Processes[0].Last().Run == run && len(s.events()) == 2*run
	})
	must(s.t, syscall.Kill(v.State.Processes[0].Last().Pid, syscall.SIGKILL))
}

// expectUndoWithoutCommand cancels a job during its watch, and makes the new version fail that watch.
func (s *shop) expectUndoWithoutCommand(flags ...string) {
	s.startWatch("10m", flags...).cancel()
	for run := range 3 {
		s.crashServer(run)
	}
	wait.UntilWithin(s.t, stepTimeout, "the old version", func() bool {
		events := s.events()
		return events[len(events)-1] == "old serves"
	})
	s.expect(true, s.events()...)
}

func TestCommandsDuringWatch(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	for name, test := range map[string]func(*shop, ...string){
		"canceled job": (*shop).expectUndoWithoutCommand,
		"stop": func(s *shop, flags ...string) {
			job := s.startWatch("10m", flags...)
			s.dewar(0, "stop", "shop")
			job.finish(3)
			s.expect(false, "new stops")
		},
		"removal": func(s *shop, flags ...string) {
			job := s.startWatch("10s", flags...)
			worker := s.worker()
			must(s.t, syscall.Kill(worker, syscall.SIGSTOP)) // so that it misses the stop
			defer job.finish(3)
			defer syscall.Kill(worker, syscall.SIGCONT)
			s.dewar(0, "stop", "shop")
			s.dewar(0, "rm", "shop")
		},
		"second deployment": func(s *shop, flags ...string) {
			first := s.startWatch("3s", flags...)
			s.startJob(s.deployArgs("newer", flags...)...).finish(0)
			first.finish(0)
			s.expect(true, "new stops", "newer starts", "newer serves")
		},
		"shutdown": func(s *shop, flags ...string) {
			d := &pausedDeployment{shop: s, job: s.startWatch("10m", flags...), release: func() {}}
			d.shutDown()
			s.expectOnly("new")
		},
	} {
		for kind, flags := range map[string][]string{"name": nil, "ID": {"--task-id", "shop"}} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				t.Parallel()
				s := newStatefulShop(t)
				s.deploy("old", flags...)
				test(s, flags...)
			})
		}
	}
}

func TestWatchUnderSystemd(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	s := newShop(t, "cgroup")
	s.inScope = true
	s.deploy("old")
	s.expectUndoWithoutCommand()
}
