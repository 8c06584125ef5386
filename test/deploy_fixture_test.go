package test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// shopFile is one version of a service. Its server appends each step to the file "events", and
// pauses there while the file "hold STEP" exists. Version "bad" never serves, and has a second
// process that crashes once the server has started.
const shopFile = `
name: shop
env: {SHARED: %q, VERSION: %q}
finalization_wait: 10m
processes:
  - name: web
    restart: always
    stop_to: main
    stop_timeout: 10m
    check: {role: readiness, interval: 100ms, file: {path: ready, max_age: 1h}}
    cmdline: |
      step() {
        echo "$VERSION $1" >>"$SHARED/events"
        while [ -e "$SHARED/hold $VERSION $1" ]; do sleep 0.05; done
      }
      trap 'rm -f ready; kill $!; step stops; exit' TERM
      sleep 1000 &
      step starts
      touch started
      if [ $VERSION != bad ]; then
        echo "$PWD {{ports.http}}" >"$SHARED/place"
        step serves
        touch ready
      fi
      wait
`

const crashingProcess = `
  - name: crash
    restart: always
    min_duration: 10ms
    cmdline: until [ -e started ]; do sleep 0.05; done; echo no such table >&2; exit 1
`

// stepTimeout allows for several programs to start in an emulated guest on a busy host.
const stepTimeout = 4 * time.Minute

// shop is a host on which versions of shopFile are deployed.
type shop struct {
	*fixture
	shared    string
	isolation string
	fields    string // further lines of the task file
	processes string // further processes
	inScope   bool   // each job runs in a systemd scope
}

func newShop(t *testing.T, isolation string) *shop {
	s := &shop{fixture: newFixture(t), shared: t.TempDir(), isolation: isolation}
	t.Cleanup(s.killAll)
	return s
}

func (s *shop) killAll() {
	holds, _ := filepath.Glob(filepath.Join(s.shared, "hold *"))
	for _, hold := range holds {
		os.Remove(hold)
	}
	ids, _ := taskdir.IDs(s.root)
	if len(ids) > 0 {
		s.dewar(0, "kill", append([]string{"--now"}, ids...)...)
	}
}

// deployArgs returns the command line that replaces the service with a version.
func (s *shop) deployArgs(version string, flags ...string) []string {
	content := s.fields + fmt.Sprintf(shopFile, s.shared, version) + s.processes
	if version == "bad" {
		content += crashingProcess
	}
	file := filepath.Join(s.shared, version+".yaml")
	write(s.t, file, content)
	if slices.Contains(flags, "--atomic") {
		flags = append([]string{"--watch", "0"}, flags...) // unless flags has another
	}
	return append([]string{"run", "--detach", "--replace", "--isolation", s.isolation, file}, flags...)
}

// deploy deploys a version and forgets the events so far.
func (s *shop) deploy(version string, flags ...string) {
	s.t.Helper()
	s.dewar(0, "run", s.deployArgs(version, append(flags, "--atomic")...)[1:]...)
	s.clearEvents()
}

func (s *shop) clearEvents() { write(s.t, filepath.Join(s.shared, "events"), "") }

func (s *shop) events() []string {
	return strings.FieldsFunc(read(s.t, filepath.Join(s.shared, "events")), func(r rune) bool { return r == '\n' })
}

// awaitEvents waits until the servers have done exactly these steps.
func (s *shop) awaitEvents(want ...string) {
	s.t.Helper()
	if !wait.Poll(wait.DefaultTimeout, func() bool { return slices.Equal(s.events(), want) }) {
		s.t.Fatalf("events: %q, want %q", s.events(), want)
	}
}

// place returns the sandbox and port of the version that served last.
func (s *shop) place() string { return read(s.t, filepath.Join(s.shared, "place")) }

// hold makes the service pause at an event. The result waits for that event.
func (s *shop) hold(event string) (await, release func()) {
	file := filepath.Join(s.shared, "hold "+event)
	write(s.t, file, "")
	await = func() {
		wait.UntilWithin(s.t, stepTimeout, event, func() bool { return slices.Contains(s.events(), event) })
	}
	release = func() {
		if err := os.Remove(file); err != nil {
			s.t.Fatal(err)
		}
	}
	return await, release
}

// lock waits until no restart or replacement is in progress, and keeps the next one waiting.
func (s *shop) lock() *os.File {
	lock, err := launch.LockName(s.root, "shop", "", func() {})
	if err != nil {
		s.t.Fatal(err)
	}
	return lock
}

// active returns the active task, or "". It fails the test if there are several.
func (s *shop) active() task.Dir {
	s.t.Helper()
	dir, err := taskdir.Locations{Root: s.root}.Active("shop")
	if err != nil {
		s.t.Fatal(err)
	}
	return dir
}

// expect waits for the operation in progress, and checks everything that the servers have done since
// the last call. If one should be left serving, it must be ready and the only active task.
func (s *shop) expect(serving bool, events ...string) {
	s.t.Helper()
	s.lock().Close()
	if active := s.active(); (active != "") != serving {
		s.t.Fatalf("the active task is %q after the events %q", active, s.events())
	}
	if serving {
		wait.UntilWithin(s.t, stepTimeout, "the task to be ready", func() bool {
			v, err := taskdir.Read(s.active())
			return err == nil && v.Summary().Ready
		})
	}
	if got := s.events(); !slices.Equal(got, events) {
		s.t.Fatalf("events: %q, want %q", got, events)
	}
	s.clearEvents()
}

// ciJob is a shell that runs one dewar command, as a CI runner would.
type ciJob struct {
	t      *testing.T
	cmd    *exec.Cmd
	id     string // in the environment, and the name of the scope
	output string // a file
}

func (s *shop) startJob(args ...string) *ciJob {
	j := &ciJob{t: s.t, id: "job-" + rand.Text()}
	j.output = filepath.Join(s.shared, j.id)
	argv := append([]string{"sh", "-c", `"$@" >"$0" 2>&1; exit $?`, j.output, programs.Path(s.t, "dewar"), "--root", s.root}, args...)
	if s.inScope {
		manager := "--system"
		if os.Geteuid() != 0 {
			manager = "--user"
		}
		argv = append([]string{"systemd-run", manager, "--quiet", "--scope", "--unit", j.id}, argv...)
	}
	write(s.t, j.output, "")
	s.t.Cleanup(func() {
		if s.t.Failed() {
			s.t.Logf("dewar %s:\n%s", args, read(s.t, j.output))
		}
	})
	j.cmd = exec.Command(argv[0], argv[1:]...)
	j.cmd.Env = append(slices.Clone(s.env), "RUNNER_TRACKING_ID="+j.id)
	j.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := j.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	return j
}

func (j *ciJob) awaitOutput(text string) {
	j.t.Helper()
	wait.UntilWithin(j.t, stepTimeout, text, func() bool { return strings.Contains(read(j.t, j.output), text) })
}

// finish waits for the job, checks its exit status, and returns its output.
func (j *ciJob) finish(want int) string {
	j.t.Helper()
	err := j.cmd.Wait()
	output := read(j.t, j.output)
	if j.cmd.ProcessState.ExitCode() != want {
		j.t.Fatalf("%v, want exit status %d; output:\n%s", err, want, output)
	}
	return output
}

// cancel kills the job in every way that runners use: by ancestry, by process group, by cgroup and by
// environment.
func (j *ciJob) cancel() {
	pid := j.cmd.Process.Pid
	victims, err := proc.Descendants([]int{pid}, 0)
	if err != nil {
		j.t.Fatal(err)
	}
	membership, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)) // the job may have finished
	if group := strings.TrimSpace(strings.TrimPrefix(string(membership), "0::")); strings.HasSuffix(group, j.id+".scope") {
		_ = os.WriteFile("/sys/fs/cgroup"+group+"/cgroup.kill", []byte("1"), 0) // the same
	}
	j.kill(-pid)
	for _, victim := range victims {
		j.kill(victim.Pid)
	}
	_ = j.cmd.Wait() // it was killed
	j.cleanUp()
}

// cleanUp kills the processes that have inherited the job's environment.
func (j *ciJob) cleanUp() {
	files, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, file := range files {
		if env, _ := os.ReadFile(file); bytes.Contains(env, []byte("RUNNER_TRACKING_ID="+j.id)) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			j.kill(pid)
		}
	}
}

func (j *ciJob) kill(pid int) {
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		j.t.Fatal(err)
	}
}
