package hosts

import (
	"bytes"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

func (h *host) journalInode() uint64 {
	h.t.Helper()
	info, err := os.Stat(filepath.Join(h.root, "svc/journal"))
	h.must(err)
	return info.Sys().(*syscall.Stat_t).Ino
}

// flapUntilRecycled lets the check flap until the journal is another file.
func (h *host) flapUntilRecycled(target *flappingTarget) {
	h.t.Helper()
	before := h.journalInode()
	target.status.Store(0)
	wait.Until(h.t, "the journal to be compacted", func() bool { return h.journalInode() != before })
}

// A task that has been compacted on a full disk stays usable for the programs of the last release.
func TestLastReleaseReadsRecycledJournal(t *testing.T) {
	needs.Root(t)
	old := programs.LastRelease().Dir(t)
	h := newDiskHost(t, smallTmpfs)
	libexec := filepath.Join(h.dir, "libexec")
	h.must(os.Mkdir(libexec, 0o755))
	install := func(dir, name string) {
		h.must(exec.Command("cp", "--remove-destination", filepath.Join(dir, name), libexec).Run())
	}
	install(old, "dewar") // which gives the task a format that the release reads
	install(programs.Dir(t), "dewar-shim")
	install(programs.Dir(t), "dewar-executor")
	h.program = filepath.Join(libexec, "dewar")
	target := newFlappingTarget(t)
	h.start(h.service("old", target.check))
	pid := h.waitForServer("old")
	h.program = filepath.Join(old, "dewar")
	fill := h.fillDisk()
	h.flapUntilRecycled(target)

	target.checkFollows(t, func() bool { return h.status().Summary.Ready })
	if s := h.status(); len(s.Trouble) != 1 || !strings.Contains(s.Trouble[0], "disk is full") {
		t.Errorf("the trouble is %q, want only the full disk", s.Trouble)
	}
	target.checkFollows(t, func() bool {
		out, err := exec.Command(filepath.Join(old, "dewar-observer"), "metrics", "--root", h.root).Output()
		h.must(err)
		return bytes.Contains(out, []byte(`dewar_task_ready{task="svc"} 1`))
	})

	h.flapUntilRecycled(target)
	install(old, "dewar-executor")
	before := h.status()
	target.status.Store(http.StatusOK)
	h.must(os.Remove(fill)) // that release needs space for its reserve, and for verdicts
	h.must(unix.Kill(before.Supervisor, unix.SIGKILL))
	wait.Until(t, "the release's supervisor", func() bool {
		return strings.Contains(h.dewar(0, "read", "svc"), programs.LastRelease().String())
	})
	target.checkFollows(t, func() bool { return h.status().Summary.Ready })
	if h.server("old") != pid {
		t.Error("the server was restarted")
	}
}

// recordSignal makes the supervisor record a signal, which must be one that sleep ignores.
func (h *host) recordSignal(signal task.Signal) error {
	request := control.Signal{Process: "main", Signal: signal}
	return control.Do(h.t.Context(), task.Dir(filepath.Join(h.root, "svc")), control.PathSignal, request, nil)
}

// journalFollower is a running "dewar read --follow".
type journalFollower struct {
	*exec.Cmd
	t   *testing.T
	log string
}

func (h *host) followJournal(program string) *journalFollower {
	h.t.Helper()
	log, err := os.CreateTemp(h.dir, "follower")
	h.must(err)
	defer log.Close()
	f := &journalFollower{Cmd: h.command("read", "--follow", "svc"), t: h.t, log: log.Name()}
	f.Path = program
	f.Stdout = log
	f.Stderr = log
	h.must(f.Start())
	return f
}

func (f *journalFollower) output() string {
	content, _ := os.ReadFile(f.log)
	return string(content)
}

func (f *journalFollower) waitForSignal(signal task.Signal) {
	f.t.Helper()
	wait.Until(f.t, "the follower to print "+string(signal), func() bool { return strings.Contains(f.output(), `"`+string(signal)+`"`) })
}

// waitForFinish checks that the follower exits after the task's last record.
func (f *journalFollower) waitForFinish() {
	f.t.Helper()
	if err := f.Wait(); err != nil || !strings.Contains(f.output(), `"type":"finished"`) {
		f.t.Errorf("the follower exited with %v:\n%s", err, f.output())
	}
}

// After two compactions on a full disk, the file that a paused follower has open is the journal
// again, with other content. The follower must still see what happens next.
func TestPausedFollowerCatchesUp(t *testing.T) {
	needs.Root(t)
	t.Run("last release", func(t *testing.T) { testPausedFollower(t, programs.LastRelease().Program(t, "dewar")) })
	t.Run("tree", func(t *testing.T) { testPausedFollower(t, programs.Path(t, "dewar")) })
}

func testPausedFollower(t *testing.T, program string) {
	h := newDiskHost(t, smallTmpfs)
	h.start(h.service("old", ""))
	h.waitForServer("old")
	h.fillDisk()
	recordUntilRecycled := func() {
		for before := h.journalInode(); h.journalInode() == before; {
			h.must(h.recordSignal("CONT"))
		}
	}
	recordUntilRecycled()
	for range 30 { // the follower's offset will be beyond the end of the later journal
		h.must(h.recordSignal("CONT"))
	}
	h.must(h.recordSignal("URG"))

	follower := h.followJournal(program)
	follower.waitForSignal("URG")
	h.must(follower.Process.Signal(unix.SIGSTOP))
	opened := h.journalInode()
	recordUntilRecycled()
	recordUntilRecycled()
	if h.journalInode() != opened {
		t.Fatal("the follower's file is not the journal again, so the test shows nothing")
	}
	h.must(h.recordSignal("WINCH"))
	h.must(follower.Process.Signal(unix.SIGCONT))
	follower.waitForSignal("WINCH")

	h.dewar(0, "kill", "svc")
	follower.waitForFinish()
}

// Without extents, ext4 cannot preallocate the spare, so every attempt to recycle the journal on a
// full disk fails. Followers must not start over each time.
func TestFollowersPrintHistoryOnceOnFullDisk(t *testing.T) {
	needs.Root(t)
	old := programs.LastRelease().Program(t, "dewar")
	h := newDiskHost(t, loopDisk(16<<20, needs.Program(t, "mkfs.ext4"), "-q", "-b", "4096", "-O", "^extent,^64bit"))
	h.start(h.service("old", ""))
	h.waitForServer("old")
	h.must(h.recordSignal("URG"))
	followers := []*journalFollower{h.followJournal(programs.Path(t, "dewar")), h.followJournal(old)}
	for _, f := range followers {
		f.waitForSignal("URG")
	}
	for len(followers[0].output()) < 2*journal.MinRecycleBytes { // until recycling is due
		h.must(h.recordSignal("CONT"))
	}

	fill := h.fillDisk()
	opened := h.journalInode()
	const maxRecords = 5000
	for n := 0; h.recordSignal("CONT") == nil; n++ {
		if n == maxRecords || h.journalInode() != opened {
			t.Fatal("the journal does not run out of space, so the test shows nothing")
		}
	}
	h.must(os.Remove(fill))
	wait.Until(t, "space for a record", func() bool { return h.recordSignal("WINCH") == nil })
	h.dewar(0, "kill", "svc")
	for _, f := range followers {
		f.waitForFinish()
		if n := strings.Count(f.output(), `"type":"created"`); n != 1 {
			t.Errorf("%s printed the first record %d times", f.Path, n)
		}
	}
}
