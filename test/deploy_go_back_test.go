package test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

func (s *shop) activeID() string { return filepath.Base(string(s.active())) }

func (s *shop) goBack(id string) *ciJob { return s.startJob("start", "--replace", id) }

// pauseGoBack begins to go back, and returns when the version "new" is stopping.
func (s *shop) pauseGoBack(id string) *pausedDeployment {
	await, release := s.hold("new stops")
	job := s.goBack(id)
	await()
	return &pausedDeployment{shop: s, job: job, release: release}
}

// takeOver begins to go back, and returns when that has interrupted the paused operation.
func (d *pausedDeployment) takeOver(id string) *ciJob {
	mark := d.active().PendingStart()
	first, err := filelock.Holder(mark)
	must(d.t, err)
	job := d.goBack(id)
	wait.UntilWithin(d.t, stepTimeout, "another worker to mark the task", func() bool {
		holder, _ := filelock.Holder(mark)
		return holder != 0 && holder != first
	})
	return job
}

// Each case begins while the version "old" serves, in the task with that ID.
func TestGoBack(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	backEvents := []string{"new stops", "old starts", "old serves"}
	for name, test := range map[string]func(s *shop, old string){
		"after a deployment": func(s *shop, old string) {
			before := s.place()
			s.deploy("new")
			s.goBack(old).finish(0)
			s.expect(true, backEvents...)
			checkEqual(s.t, "the sandbox and port", before, s.place())
			s.goBack(old).finish(0)
			s.expect(true)
		},
		"during the stop": func(s *shop, old string) {
			d := s.pauseDeployment("new", "old stops")
			job := d.takeOver(old)
			d.release()
			job.finish(0)
			d.job.finish(5)
			s.expect(true, restartEvents...)
		},
		"during the wait, by two versions": func(s *shop, old string) {
			s.deploy("middle")
			d := s.pauseDeployment("new", "new starts")
			s.clearEvents()
			s.goBack(old).finish(0)
			if output := d.job.finish(3); strings.Contains(output, "shutting down") {
				s.t.Errorf("the deployment reports a shutdown:\n%s", output)
			}
			s.expect(true, backEvents...)
		},
		"during the watch": func(s *shop, old string) {
			deployment := s.startWatch("10m")
			checkContains(s.t, "the status", s.dewar(0, "status", "shop"), "undo pending", "start --replace "+old)
			s.goBack(old).finish(0)
			deployment.finish(3)
			s.expect(true, backEvents...)
		},
		"canceled job": func(s *shop, old string) {
			s.deploy("new")
			d := s.pauseGoBack(old)
			d.job.cancel()
			d.release()
			s.expect(true, backEvents...)
		},
		"shutdown": func(s *shop, old string) {
			s.deploy("new")
			s.pauseGoBack(old).shutDown()
			s.expectOnly("old")
		},
		"later stop during a deployment": func(s *shop, old string) {
			deployment := s.startWatch("10m")
			d := s.pauseGoBack(old)
			s.dewar(0, "kill", "--no-wait", "shop")
			d.release()
			d.job.finish(5)
			deployment.finish(3)
			s.expect(false, "new stops")
		},
		"later command for another version": func(s *shop, old string) {
			s.deploy("middle")
			middle := s.activeID()
			s.deploy("new")
			d := s.pauseGoBack(middle)
			job := d.takeOver(old)
			d.release()
			job.finish(0)
			if output := d.job.finish(5); strings.Contains(output, "start --replace") {
				s.t.Errorf("the canceled command suggests the broken release:\n%s", output)
			}
			s.expect(true, backEvents...)
		},
		"during an undo": func(s *shop, old string) {
			d := s.pauseDeployment("bad", "bad stops")
			s.clearEvents()
			job := d.takeOver(old)
			d.release()
			checkContains(s.t, "the output", job.finish(0), "taking over from")
			if output := d.job.finish(1); strings.Contains(output, "the service is down") {
				s.t.Errorf("the deployment reports an outage:\n%s", output)
			}
			s.expect(true, "old starts", "old serves")
		},
		"stopped process": func(s *shop, old string) {
			s.dewar(0, "stop", old, "web")
			s.deploy("new")
			s.goBack(old).finish(0)
			s.expect(true, backEvents...)
		},
		"deleted sandbox": func(s *shop, old string) {
			sandbox := s.active().Sandbox()
			s.deploy("new")
			must(s.t, os.RemoveAll(sandbox))
			s.goBack(old).finish(5)
			s.expect(true)
		},
		"port taken during the stop": func(s *shop, old string) {
			port := strings.Fields(s.place())[1]
			s.deploy("new", "--port", "http="+port)
			d := s.pauseGoBack(old)
			listener, err := net.Listen("tcp", "127.0.0.1:"+port)
			must(s.t, err)
			defer listener.Close()
			s.clearEvents()
			d.release()
			d.job.awaitOutput("may be answering its checks")
			s.hold("old starts") // the server stays down, like one that cannot bind its port
			s.crashServer(1)
			must(s.t, os.Remove(filepath.Join(s.active().Sandbox(), "ready")))
			d.job.finish(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStatefulShop(t)
			s.deploy("old")
			test(s, s.activeID())

			leftovers, err := filepath.Glob(filepath.Join(s.root, task.UndoFilePrefix+"*"))
			if err != nil || len(leftovers) > 0 {
				t.Errorf("a reboot would change the version: %q, %v", leftovers, err)
			}
		})
	}
}
