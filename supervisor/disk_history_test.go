package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// TestFullDiskHistories plays random events against a real supervisor, shim and processes, on a
// disk that fills and empties meanwhile. Two checks flap throughout, so every event meets the
// journal in another state. Each event waits for its effect, whether or not the disk is full:
//
//   - Stops and kills work, and every exit status is recorded. No process starts without space.
//   - Verdicts follow the probes. A restart budget works, and a recovered server is not stopped.
//   - When space returns, all processes run again.
func TestFullDiskHistories(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	requireCgroups(t, "memory")
	for n := range soak.Times(t, 3) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			if dir, inside := smallFS(t, "tmpfs"); inside {
				newDiskHistory(t, dir).play()
			}
		})
	}
}

// The supervisor dies at one step of making room, after a process has exited on the full disk.
func TestKilledWhileMakingRoom(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	requireCgroups(t, "memory")
	for _, step := range []string{"overwritten", "padded", "synced the spare", "exchanged"} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			dir, inside := smallFS(t, "tmpfs")
			if !inside {
				return
			}
			crashed := filepath.Join(t.TempDir(), "crashed")
			h := newDiskHistory(t, dir, "CRASH_STEP="+step, "CRASHED="+crashed)
			h.fillBlocks()
			h.exitWorker()
			h.await("the supervisor to die", func() bool { return fileExists(crashed) })
			h.stayFull(300)
			h.changeReadiness()
			h.kill()
		})
	}
}

// A task that began under 0.13 has no spare, and cannot get one on a full disk. Its verdicts then
// wait for space, so that its reserve remains for stops and exits.
func TestFullDiskWithoutSpare(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	requireCgroups(t, "memory")
	t.Parallel()
	dir, inside := smallFS(t, "tmpfs")
	if !inside {
		return
	}
	h := newDiskHistory(t, dir)
	supervisor := h.lockHolder(h.dir.Lock())
	pause(h, supervisor)
	h.must(os.Remove(h.dir.Journal() + ".next"))
	h.fillBlocks()
	h.fillInodes()
	h.must(unix.Kill(supervisor, unix.SIGCONT))
	probes := h.targets.requestCount("flap0")
	h.await("more flaps than the reserve could hold", func() bool { return h.targets.requestCount("flap0") > probes+500 })
	h.exitWorker()
	h.kill()
}

// The next supervisor cannot create control.sock, and accepts requests anyway.
func TestControlSocketOnFullDisk(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	requireCgroups(t, "memory")
	t.Parallel()
	dir, inside := smallFS(t, "tmpfs")
	if !inside {
		return
	}
	h := newDiskHistory(t, dir)
	h.fillInodes()
	h.killSupervisor()
	h.stopWorker()
	if fileExists(h.dir.ControlSock()) {
		t.Fatal("the socket exists, so the test shows nothing")
	}
	h.free()
	h.awaitAllRunning()
	h.await("the control socket", func() bool { return fileExists(h.dir.ControlSock()) })
	h.kill()
	if path, err := control.FallbackPath(h.dir); err != nil || fileExists(path) {
		t.Errorf("%s is left behind: %v", path, err)
	}
}

var (
	historyWorkers   = []string{"worker0", "worker1", "worker2"}
	historyProcesses = append([]string{"web", "flapper", "hog"}, historyWorkers...)
)

// diskHistory is a task on a small disk, and what a test has done to it.
type diskHistory struct {
	*fixture
	rand    soak.Rand
	stage   *puppetStage
	targets *fakeTargets
	replies *os.File
	reader  taskdir.Rereader

	filler  string             // the directory of the files that fill the disk
	full    bool               // the disk is full
	blocked []task.RunID       // runs that became due on the full disk, and must not start on it
	exits   map[task.RunID]int // the exit statuses that the test has ordered
	ready   bool               // the target of web's readiness check passes
	oomKill int                // the number of OOM kills so far
}

func newDiskHistory(t *testing.T, dir string, env ...string) *diskHistory {
	h := &diskHistory{
		rand: soak.NewRand(t), stage: newPuppetStage(t), targets: newFakeTargets(t),
		filler: filepath.Join(dir, "filler"), exits: make(map[task.RunID]int), ready: true,
	}
	replies := filepath.Join(t.TempDir(), "replies")
	h.fixture = newFixtureIn(t, dir, h.task(), append(env, "REPLIES="+replies)...)
	h.must(unix.Mkfifo(replies, 0o600))
	var err error
	h.replies, err = os.OpenFile(replies, os.O_RDWR, 0)
	h.must(err)
	t.Cleanup(func() { h.replies.Close() })

	launch := h.view().Launch
	launch.RestartBudgetTimeout = task.Duration(time.Hour)
	data, err := launch.Encode()
	h.must(err)
	h.write(h.dir.TaskJSON(), string(data))
	h.must(os.Mkdir(h.filler, 0o700))
	h.start()
	h.awaitAllRunning()
	return h
}

func (h *diskHistory) task() task.Task {
	check := func(name string, role task.Role, action task.Action, interval time.Duration) task.Check {
		c := h.targets.check(name)
		c.Role = role
		c.Action = action
		c.Interval = task.Duration(interval)
		c.MaxConsecutiveFailures = 0
		c.MinConsecutiveSuccesses = 1
		return c
	}
	web := h.stage.process("web")
	web.Checks = []task.Check{
		check("ready", task.Readiness, task.NoAction, 20*time.Millisecond),
		check("live", task.Liveness, task.Restart, 20*time.Millisecond),
	}
	flapper := h.stage.process("flapper")
	for _, name := range []string{"flap0", "flap1"} {
		flapper.Checks = append(flapper.Checks, check(name, task.Readiness, task.NoAction, 2*time.Millisecond))
		h.targets.setState(name, "flapping")
	}
	hog := h.stage.process("hog")
	hog.Resources = &task.Resources{RAM: 16 << 20}
	spec := taskOf(web, flapper, hog)
	for _, name := range historyWorkers {
		spec.Processes = append(spec.Processes, h.stage.process(name))
	}
	spec.MaxFailures = 0
	return spec
}

func (h *diskHistory) play() {
	events := []func(){
		h.fillBlocks, h.fillBlocks, h.fillInodes, h.free,
		h.changeReadiness, h.changeReadiness, h.exitWorker, h.stopWorker,
		h.runOutOfMemory, h.extendTimeout, h.failLiveness, h.killSupervisor,
	}
	const length = 40
	longOutage := h.rand.IntN(length)
	for step := range length {
		if step == longOutage {
			h.fillBlocks()
			h.stayFull(2000)
		}
		events[h.rand.IntN(len(events))]()
		h.checkBlockedRuns()
	}
	if h.rand.IntN(2) == 0 {
		h.free()
		h.awaitAllRunning()
		h.await("the control socket", func() bool { return fileExists(h.dir.ControlSock()) })
	}
	h.kill()
}

func (h *diskHistory) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *diskHistory) await(what string, cond func() bool) {
	h.Helper()
	start := time.Now()
	wait.Until(h, what, cond)
	h.Logf("full: %t; waited %v for %s", h.full, time.Since(start).Round(time.Millisecond), what)
}

// view reads the task as the CLI does.
func (h *diskHistory) view() *taskdir.View {
	h.Helper()
	v, err := h.reader.Read(taskdir.TaskRef{ID: h.id, Dir: h.dir})
	h.must(err)
	h.must(v.Quarantine)
	return v
}

// recorded returns a run as the task directory has it, or the zero Run.
func (h *diskHistory) recorded(id task.RunID) machine.Run {
	for _, p := range h.view().State.Processes {
		for _, run := range p.History {
			if p.Name == id.Process && run.Run == id.Run {
				return run
			}
		}
	}
	return machine.Run{}
}

func (h *diskHistory) awaitVerdict(p *puppet, check string, want judge.Verdict) {
	h.Helper()
	h.await(fmt.Sprintf("check %s of %s to be %s", check, p.RunID, want), func() bool {
		return slices.ContainsFunc(h.recorded(p.RunID).Checks, func(c machine.CheckState) bool {
			return c.Name == check && c.Judged.Verdict == want
		})
	})
}

// awaitExit waits until a puppet has exited, and that is recorded.
func (h *diskHistory) awaitExit(p *puppet) {
	h.Helper()
	if h.full {
		h.blocked = append(h.blocked, task.RunID{Process: p.Process, Run: p.Run + 1})
	}
	h.await(p.String()+" to exit", func() bool { return h.stage.get(p.Process) != p })
	h.await("the exit of "+p.String()+" to be recorded", func() bool {
		run := h.recorded(p.RunID)
		return run.State != "" && !run.Live()
	})
}

func (h *diskHistory) awaitAllRunning() {
	h.Helper()
	for _, name := range historyProcesses {
		h.await(name+" to run", func() bool { return h.stage.get(name) != nil })
	}
}

func (h *diskHistory) checkBlockedRuns() {
	h.Helper()
	for _, id := range h.blocked {
		if h.stage.hasStarted(id) {
			h.Fatalf("%s has started on a full disk", id)
		}
	}
}

func (h *diskHistory) fillBlocks() {
	load.RequireSmallDisk(h, h.filler)
	dir, err := os.MkdirTemp(h.filler, "")
	if errors.Is(err, unix.ENOSPC) {
		return // it is full already
	}
	h.must(err)
	file, err := os.Create(filepath.Join(dir, "blocks"))
	for block := make([]byte, 4096); err == nil; {
		_, err = file.Write(block)
	}
	file.Close()
	if !errors.Is(err, unix.ENOSPC) {
		h.Fatalf("fill the disk: %v", err)
	}
	h.full = true
}

func (h *diskHistory) fillInodes() {
	load.FillInodes(h, h.filler)
	h.full = true
}

func (h *diskHistory) free() {
	h.checkBlockedRuns()
	h.blocked = nil
	h.full = false
	h.must(os.RemoveAll(h.filler))
	h.must(os.Mkdir(h.filler, 0o700))
}

// stayFull waits until the supervisor has recorded that many more probes.
func (h *diskHistory) stayFull(probes int) {
	flapper := h.stage.get("flapper")
	count := func() (n int) {
		for _, c := range h.recorded(flapper.RunID).Checks {
			n += c.Counts.OK + c.Counts.Failed
		}
		return n
	}
	want := count() + probes
	h.await(fmt.Sprint(probes, " more probes to be recorded"), func() bool { return count() >= want })
}

func (h *diskHistory) changeReadiness() {
	h.ready = !h.ready
	state, verdict := "ill", judge.Unhealthy
	if h.ready {
		state, verdict = "ok", judge.Healthy
	}
	h.targets.setState("ready", state)
	if web := h.stage.get("web"); web != nil {
		h.awaitVerdict(web, "ready", verdict)
	}
}

// pickWorker returns a random worker, or nil if that is waiting for space.
func (h *diskHistory) pickWorker() *puppet {
	return h.stage.get(historyWorkers[h.rand.IntN(len(historyWorkers))])
}

func (h *diskHistory) exitWorker() {
	if p := h.pickWorker(); p != nil {
		h.exits[p.RunID] = h.rand.IntN(100)
		h.must(p.execute("exit %d", h.exits[p.RunID]))
		h.awaitExit(p)
	}
}

// stopWorker stops a worker, and lets it start again.
func (h *diskHistory) stopWorker() {
	if p := h.pickWorker(); p != nil {
		request := fmt.Sprintf(`{"process":%q}`, p.Process)
		h.request(control.PathStop, request, http.StatusOK)
		h.awaitExit(p)
		h.request(control.PathStart, request, http.StatusOK)
	}
}

func (h *diskHistory) runOutOfMemory() {
	hog := h.stage.get("hog")
	for range 3 {
		h.oomKill++
		h.must(hog.execute("(%s) 2>/dev/null", load.ShellMemoryHog))
		h.await("an OOM kill to be recorded", func() bool {
			killed := h.recorded(hog.RunID).OOMKilled
			return killed != nil && killed.Kills >= h.oomKill
		})
	}
}

// extendTimeout has a run ask for more time again and again.
func (h *diskHistory) extendTimeout() {
	flapper := h.stage.get("flapper")
	conn, err := net.Dial("unixgram", flapper.notifySocket)
	h.must(err)
	defer conn.Close()
	deadline := max(proc.BootTime(), h.recorded(flapper.RunID).Extended)
	for range 100 {
		deadline += int64(time.Minute)
		_, err := fmt.Fprintf(conn, "EXTEND_TIMEOUT_USEC=%d", (deadline-proc.BootTime())/1000+1)
		h.must(err)
	}
	h.await("the last extension to be recorded", func() bool { return h.recorded(flapper.RunID).Extended >= deadline })
}

// failLiveness makes web wait for its restart budget. It then either recovers or gets a grant.
func (h *diskHistory) failLiveness() {
	web := h.stage.get("web")
	if web == nil {
		return
	}
	h.awaitVerdict(web, "live", judge.Healthy)
	if h.view().State.Permission != nil {
		return // it holds an earlier grant, because it has not been ready since
	}
	h.targets.setState("live", "ill")
	h.await("a request to restart", func() bool { return h.view().State.Permission != nil })
	for n := range 5 {
		note := fmt.Sprint("reply ", n)
		h.reply(health.RestartReply{Note: note})
		h.await(note+" to be recorded", func() bool { return h.view().State.Permission.Note == note })
	}
	if h.stage.get("web") != web {
		h.Fatal("web was stopped without a grant")
	}
	if h.rand.IntN(4) == 0 {
		h.reply(health.RestartReply{GrantUntilAge: time.Hour})
		h.await("web to be stopped", func() bool { return h.stage.get("web") != web })
		h.targets.setState("live", "ok")
		h.awaitExit(web)
		return
	}
	late := health.RestartReply{Request: h.view().State.Permission.ID, GrantUntilAge: time.Hour}
	h.targets.setState("live", "ok")
	h.await("the request to be withdrawn", func() bool { return h.view().State.Permission == nil })
	h.must(json.NewEncoder(h.replies).Encode(late))
	h.stayFull(50)
	if h.stage.get("web") != web {
		h.Fatal("web was stopped after it had recovered")
	}
}

// reply responds to the task's current request.
func (h *diskHistory) reply(reply health.RestartReply) {
	reply.Request = h.view().State.Permission.ID
	h.must(json.NewEncoder(h.replies).Encode(reply))
}

// killSupervisor kills the supervisor. On a disk without inodes, another writer takes that of the
// control socket before the next supervisor can.
func (h *diskHistory) killSupervisor() {
	shim := h.lockHolder(h.dir.ShimLock())
	old := h.lockHolder(h.dir.Lock())
	pause(h, shim)
	h.fixture.kill(old)
	if _, err := os.MkdirTemp(h.filler, ""); errors.Is(err, unix.ENOSPC) {
		_ = os.Remove(h.dir.ControlSock()) // it is missing if this has happened before
		h.fillInodes()
	}
	h.must(unix.Kill(shim, unix.SIGCONT))
	h.await("the next supervisor", func() bool { return h.view().State.Supervisor.Pid != old })
}

// kill ends the task in one of the two ways, and checks what remains.
func (h *diskHistory) kill() {
	if h.rand.IntN(2) == 0 {
		h.request(control.PathKill, `{}`, http.StatusOK)
	} else {
		h.must(unix.Kill(h.lockHolder(h.dir.ShimLock()), unix.SIGTERM))
	}
	h.await("the task to be killed", func() bool { return h.view().State.State == machine.Killed })
	h.await("the shim and the supervisor to exit", h.daemonsExited)
	for _, name := range historyProcesses {
		h.await(name+" to be gone", func() bool { return h.stage.get(name) == nil })
	}
	h.checkBlockedRuns()
	for id, want := range h.exits {
		if got := h.recorded(id).Exit; got == nil || *got != want {
			h.Errorf("%s has exited with %d, but is recorded as %+v", id, want, h.recorded(id))
		}
	}
	if leftovers, _ := filepath.Glob(h.dir.Journal() + ".n*"); len(leftovers) > 0 {
		h.Errorf("the task still occupies %s", leftovers)
	}
}
