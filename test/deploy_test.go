package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

var (
	restartEvents = []string{"old stops", "old starts", "old serves"}
	undoEvents    = []string{"old stops", "bad starts", "bad stops", "old starts", "old serves"}
)

func TestKilledDeploymentWithoutCgroups(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	killAtEveryStep(t, func(t *testing.T) *shop { return newShop(t, "none") })
}

func TestKilledDeploymentWithCgroups(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	killAtEveryStep(t, func(t *testing.T) *shop { return newShop(t, "cgroup") })
}

func TestKilledDeploymentUnderSystemd(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.AnyUser(t)
	killAtEveryStep(t, func(t *testing.T) *shop {
		s := newShop(t, "cgroup")
		s.inScope = true
		return s
	})
}

// killAtEveryStep cancels a CI job before its operation begins, and while the service is at each
// step of it. The servers must do exactly what they do if the job runs to its end.
func killAtEveryStep(t *testing.T, newShop func(*testing.T) *shop) {
	for _, tc := range []struct {
		name     string
		args     func(*shop) []string
		events   []string
		replaces bool // the same file is deployed again, so only the sandbox tells the tasks apart
	}{
		{"restart", func(*shop) []string { return []string{"restart", "shop"} }, restartEvents, false},
		{"good", func(s *shop) []string { return s.deployArgs("old", "--wait") }, restartEvents, true},
		{"bad", func(s *shop) []string { return s.deployArgs("bad", "--atomic") }, undoEvents, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := newShop(t)
			if !s.inScope { // an emulated guest has no CPU time to spare
				t.Parallel()
			}
			s.deploy("old")

			lock := s.lock()
			job := s.startJob(tc.args(s)...)
			job.awaitOutput("waiting for another restart or replacement of shop")
			job.cancel()
			lock.Close()
			s.expect(true)

			for _, event := range tc.events {
				t.Logf("canceling at %q", event)
				before := s.place()
				await, release := s.hold(event)
				job := s.startJob(tc.args(s)...)
				await()
				job.cancel()
				release()
				s.expect(true, tc.events...)
				if after := s.place(); (after != before) != tc.replaces {
					t.Fatalf("the sandbox and port changed from %q to %q", before, after)
				}
				if v, err := taskdir.Read(s.active()); err != nil || v.Cgroups.Used() != (s.isolation == "cgroup") {
					t.Fatalf("cgroups: %+v, %v", v.Cgroups, err)
				}
			}
		})
	}
}

// TestGuideTimer runs the systemd units of the guide "Deploy to one host".
func TestGuideTimer(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	f := newFixture(t)
	file := filepath.Join(t.TempDir(), "report.yaml")
	write(t, file, `{"name": "report", "processes": [{"name": "p", "cmdline": "true"}]}`)
	paths := strings.NewReplacer("/usr/bin/dewar", programs.Path(t, "dewar")+" --root "+f.root, "/srv/wiki/report.yaml", file, "02:30", "*:*:0/5\nAccuracySec=1s")
	units := regexp.MustCompile("(?s)```ini\n(.*?)```").FindAllStringSubmatch(text(t, "../docs/guides/deploy-to-one-host.md"), -1)
	for i, name := range []string{"report.service", "report.timer"} {
		path := "/run/systemd/system/" + name
		write(t, path, paths.Replace(units[i][1]))
		defer os.Remove(path)
	}
	systemctl := func(args ...string) {
		if out, err := exec.Command("systemctl", args...).CombinedOutput(); err != nil {
			t.Fatalf("systemctl %s: %v: %s", args, err, out)
		}
	}
	systemctl("daemon-reload")
	systemctl("start", "report.timer")
	defer systemctl("stop", "report.timer", "report.service")
	var ids []string
	wait.Until(t, "the timer to start the task", func() bool {
		ids, _ = taskdir.IDs(f.root)
		return len(ids) > 0
	})
	f.dewar(0, "wait", ids[0])
}

func TestLaterStopWins(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	for _, tc := range []struct {
		name    string
		version string // "" restarts
		flags   []string
		events  []string // the stop arrives during the one at index stopAt
		stopAt  int
		status  int
	}{
		{"restart", "", nil, []string{"old stops"}, 0, 5},
		{"replacement", "new", nil, []string{"old stops"}, 0, 5},
		{"replacement by ID", "new", []string{"--task-id", "shop"}, []string{"old stops"}, 0, 5},
		{"wait", "bad", []string{"--atomic"}, undoEvents[:3], 1, 3},
		{"undo", "bad", []string{"--atomic"}, undoEvents[:3], 2, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, "auto")
			s.deploy("old", "--task-id", "shop")
			args := []string{"restart", "shop"}
			if tc.version != "" {
				args = s.deployArgs(tc.version, tc.flags...)
			}
			await, release := s.hold(tc.events[tc.stopAt])
			job := s.startJob(args...)
			await()
			s.dewar(0, "kill", "--no-wait", filepath.Base(string(s.active())))
			release()
			job.finish(tc.status)
			s.expect(false, tc.events...)
		})
	}
}

func TestConcurrentReplacementsLeaveOneTask(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	s := newShop(t, "auto")
	s.deploy("old")
	await, release := s.hold("old stops")
	first := s.startJob(s.deployArgs("new", "--atomic")...)
	await()
	second := s.startJob(s.deployArgs("newer")...)
	second.awaitOutput("waiting for another")
	release()
	first.finish(0)
	second.finish(0)
	s.expect(true, "old stops", "new starts", "new serves", "new stops", "newer starts", "newer serves")
}

// Tasks that share a name are independent if they are addressed by their IDs.
func TestOnlyOperationsOnOneIDWait(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	s := newShop(t, "auto")
	s.deploy("old", "--task-id", "first")
	s.deploy("other", "--task-id", "second")
	await, release := s.hold("old stops")
	held := s.startJob(s.deployArgs("new", "--atomic", "--task-id", "first")...)
	await()
	queued := s.startJob("restart", "first")
	queued.awaitOutput("waiting for another")
	for _, args := range [][]string{s.deployArgs("other", "--atomic", "--task-id", "second"), {"restart", "second"}} {
		s.clearEvents()
		job := s.startJob(args...)
		s.awaitEvents("other stops", "other starts", "other serves")
		job.finish(0)
	}
	s.clearEvents()
	release()
	held.finish(0)
	queued.finish(0)
	s.awaitEvents("new starts", "new serves", "new stops", "new starts", "new serves")
}

func TestGCKeepsNextTaskDuringLongStop(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t, "auto")
	s.env = append(s.env, "DEWAR_IMAGES="+t.TempDir(), "DEWAR_MESOS_ROOT="+t.TempDir())
	s.deploy("old")
	await, release := s.hold("old stops")
	job := s.startJob(s.deployArgs("new")...)
	await()
	staged, err := filepath.Glob(filepath.Join(s.root, "*+*"))
	if err != nil || len(staged) != 1 {
		t.Fatalf("staged directories: %q, %v; want one", staged, err)
	}
	must(t, os.Chtimes(staged[0], time.Time{}, time.Now().Add(-5*time.Minute)))
	s.dewar(0, "gc")
	release()
	job.finish(0)
	s.expect(true, "old stops", "new starts", "new serves")
}

// The service is down from the stop until the start, so nothing may search the other tasks then.
func TestGapReadsNoOtherTask(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	s := newStatefulShop(t)
	s.deploy("finished")
	finished := s.active()
	s.deploy("old")
	await, release := s.hold("old stops")
	job := s.startJob(s.deployArgs("new", "--atomic")...)
	await()
	staged, err := filepath.Glob(filepath.Join(s.root, "*+*"))
	must(t, err)
	watcher, finishedWatch, err := inotify.Open(string(finished), unix.IN_OPEN)
	must(t, err)
	defer watcher.Close()
	_, err = watcher.Add(staged[0], unix.IN_CREATE)
	must(t, err)
	release()
	job.finish(0)

	events, err := watcher.Wait(t.Context(), time.Time{})
	must(t, err)
	console := filepath.Base(finished.Console()) // created for the shim
	start := slices.IndexFunc(events, func(e inotify.Event) bool { return e.Name == console })
	if start < 0 {
		t.Fatalf("the start is missing from %v", events)
	}
	for _, e := range events[:start] {
		if e.Watch == finishedWatch {
			t.Errorf("%q of a finished task was opened before the start", e.Name)
		}
	}
}

// TestUndoRestoresReleasedTask also runs gc while the old task is needed for the undo.
func TestUndoRestoresReleasedTask(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	released := programs.LastRelease().Program(t, "dewar")
	for name, flags := range map[string][]string{"name": nil, "ID": {"--task-id", "shop"}} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, "auto")
			s.env = append(s.env, "DEWAR_IMAGES="+t.TempDir(), "DEWAR_MESOS_ROOT="+t.TempDir())
			if out, err := exec.Command(released, s.deployArgs("old", append(flags, "--wait", "--root", s.root)...)...).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			s.clearEvents()
			before := s.place()
			await, release := s.hold("bad starts")
			job := s.startJob(s.deployArgs("bad", append(flags, "--atomic")...)...)
			await()
			s.dewar(0, "gc", "--max-size", "1")
			release()
			checkContains(t, "the output", job.finish(1), "no such table", "is ready again", "was undone")
			s.expect(true, undoEvents...)
			checkEqual(t, "the sandbox and port", before, s.place())
		})
	}
}

func TestTaskSurvivesCleanupByEnvironment(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	s := newShop(t, "auto")
	s.env = append(s.env, "DEWAR_MAX_SNOOZE=1m", "HTTPS_PROXY=http://127.0.0.1:1", "SSL_CERT_DIR="+s.shared)
	run := slices.DeleteFunc(s.deployArgs("old"), func(arg string) bool { return arg == "--replace" })
	for _, args := range [][]string{run, {"start", "shop"}} {
		s.clearEvents()
		job := s.startJob(args...)
		job.finish(0)
		wait.Until(t, "the server", func() bool { return slices.Contains(s.events(), "old serves") })
		before, err := taskdir.ReadLockHolders(s.active())
		if err != nil {
			t.Fatal(err)
		}
		job.cleanUp()
		checkContains(t, "the supervisor's environment", read(t, "/proc/"+strconv.Itoa(before.Supervisor)+"/environ"), s.env[len(s.env)-3:]...)
		s.dewar(0, "stop", "shop")
		s.expect(false, "old starts", "old serves", "old stops")
	}
}
