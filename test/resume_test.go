package test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A caller that is told that its batch task is over may run it again. Any other task comes back.
func TestForegroundTaskAfterShutdown(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	for name, tc := range map[string]struct {
		fields     string // of the last process
		isAttached bool
		isRestart  bool
		want       string
	}{
		"batch":           {want: "sent\n"},
		"service":         {fields: "restart: always", want: "sent\nsent\n"},
		"attached batch":  {isAttached: true, want: "sent\nsent\n"},
		"restarted batch": {isRestart: true, want: "sent\nsent\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, "none")
			file := filepath.Join(s.shared, "billing.yaml")
			write(t, file, `
name: billing
processes:
  - {name: send, cmdline: echo sent >>invoices}
  - name: report
    after: [send]
    cmdline: touch reporting; while :; do echo reporting; sleep 0.1; done
    `+tc.fields)
			flags := []string{"--isolation", "none", "--task-id", "billing", file}
			if tc.isAttached {
				s.dewar(0, "run", append(flags, "--detach")...)
			}
			caller := s.startJob(append([]string{"run", "--logs"}, flags...)...)
			caller.awaitOutput("reporting")
			if tc.isRestart {
				s.dewar(0, "restart", "billing")
				t.Cleanup(caller.cancel) // it may have missed the stop
			} else {
				controller := &taskctl.Controller{IO: &cmdio.IOStreams{Out: io.Discard, ErrOut: io.Discard}, Getenv: os.Getenv}
				dirs := []task.Dir{task.Dir(filepath.Join(s.root, "billing"))}
				must(t, controller.Kill(t.Context(), dirs, taskctl.KillOptions{Grace: time.Minute, Shutdown: true}))
				caller.finish(3)
				if resumed := s.dewar(0, "resume", "--all"); (resumed == "") != (tc.want == "sent\n") {
					t.Errorf("the resume has printed %q", resumed)
				}
			}
			wait.Until(t, "the invoices "+tc.want, func() bool { return s.read("billing", "invoices") == tc.want })
		})
	}
}

// The host goes down during a deployment of the last release, and is upgraded before the resume.
func TestDeploymentOfLastReleaseIsUndone(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	released := filepath.Join(programs.LastRelease().Dir(t), "dewar")
	for name, flags := range map[string][]string{"name": nil, "ID": {"--task-id", "shop"}} {
		t.Run(name, func(t *testing.T) {
			s := newStatefulShop(t)
			deploy := func(version string) *exec.Cmd {
				cmd := exec.Command(released, s.deployArgs(version, append(flags, "--atomic", "--root", s.root)...)...)
				cmd.Env = s.env
				return cmd
			}
			if out, err := deploy("old").CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			before := s.place()
			await, release := s.hold("new starts")
			job := &ciJob{t: t, cmd: deploy("new")}
			must(t, job.cmd.Start())
			await()
			(&pausedDeployment{shop: s, job: job, release: release}).shutDown()
			s.dewar(0, "gc", "--max-size", "1")
			s.expectOnly("old")
			checkEqual(t, "the sandbox and port", before, s.place())
		})
	}
}
