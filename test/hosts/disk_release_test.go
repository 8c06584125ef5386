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
	for _, name := range []string{"dewar", "dewar-shim", "dewar-executor"} {
		install(programs.Dir(t), name)
	}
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

// After two compactions on a full disk, the file that a paused follower has open is the journal
// again, with other content. The follower must still see what happens next.
func TestPausedFollowerOfLastRelease(t *testing.T) {
	needs.Root(t)
	old := programs.LastRelease().Program(t, "dewar")
	h := newDiskHost(t, smallTmpfs)
	h.start(h.service("old", ""))
	h.waitForServer("old")
	h.fillDisk()
	record := func(signal task.Signal) { // one that sleep ignores
		request := control.Signal{Process: "main", Signal: signal}
		h.must(control.Do(t.Context(), task.Dir(filepath.Join(h.root, "svc")), control.PathSignal, request, nil))
	}
	recordUntilRecycled := func() {
		for before := h.journalInode(); h.journalInode() == before; {
			record("CONT")
		}
	}
	recordUntilRecycled()
	for range 30 { // the follower's offset will be beyond the end of the later journal
		record("CONT")
	}
	record("URG")

	log, err := os.Create(filepath.Join(h.dir, "log"))
	h.must(err)
	defer log.Close()
	output := func() string {
		content, _ := os.ReadFile(log.Name())
		return string(content)
	}
	follower := h.command("read", "--follow", "svc")
	follower.Path = old
	follower.Stdout = log
	follower.Stderr = log
	h.must(follower.Start())
	wait.Until(t, "the follower to read all records", func() bool { return strings.Contains(output(), `"URG"`) })
	h.must(follower.Process.Signal(unix.SIGSTOP))
	opened := h.journalInode()
	recordUntilRecycled()
	recordUntilRecycled()
	if h.journalInode() != opened {
		t.Fatal("the follower's file is not the journal again, so the test shows nothing")
	}
	record("WINCH")
	h.must(follower.Process.Signal(unix.SIGCONT))
	wait.Until(t, "the follower to catch up", func() bool { return strings.Contains(output(), `"WINCH"`) })

	h.dewar(0, "kill", "svc")
	if err := follower.Wait(); err != nil || !strings.Contains(output(), `"type":"finished"`) {
		t.Errorf("the follower ended with %v:\n%s", err, output())
	}
}
