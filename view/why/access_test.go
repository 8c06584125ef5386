package why

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
	"github.com/dewarhq/dewar/test/support/wait"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// failedTask returns a task with an empty sandbox, whose command has just printed line and failed.
func failedTask(t *testing.T, command, line string) *taskdir.View {
	v := finishedTask(t, webTask, machine.Failed, run("web", machine.Ended{State: machine.RunFailed, Exit: new(1), Tail: line}))
	v.State.Processes[0].History[0].Ended = taskdir.Now()
	v.Launch.Task.Processes[0].Cmdline = command
	must(t, os.Mkdir(v.Dir.Sandbox(), 0o700))
	return v
}

// unhealthyTask returns a task in which the check of web has just become unhealthy, and web and its
// sibling db have each logged an error.
func unhealthyTask(t *testing.T) *taskdir.View {
	web := task.RunID{Process: "web"}
	db := task.RunID{Process: "db"}
	const file = "processes: [{name: web, cmdline: x, checks: [{name: up, role: readiness, shell: x}]}, {name: db, cmdline: x}]"
	v := writeTask(t, file, task.Launch{}, []machine.Record{
		machine.Forking{RunID: web}, machine.Started{RunID: web, Pid: 100},
		machine.Forking{RunID: db}, machine.Started{RunID: db, Pid: 101},
		machine.Probed{
			CheckID: machine.CheckID{Process: "web", Check: "up"},
			State:   judge.State{Verdict: judge.Unhealthy},
			Results: []machine.ProbeResult{{Outcome: judge.Fail}},
		},
	})
	now := taskdir.Now()
	v.State.Processes[0].Checks[0].Since = now
	for _, id := range []task.RunID{web, db} {
		log := v.Dir.Logs(id) + "/stderr"
		must(t, os.MkdirAll(v.Dir.Logs(id), 0o700),
			os.WriteFile(log, []byte(strings.Repeat("private error of "+id.Process+"\n", 3)), 0o600),
			os.Chtimes(log, time.Time{}, time.Unix(0, now.Wall)))
	}
	return v
}

func TestQuotingRequiresAccessToLog(t *testing.T) {
	v := unhealthyTask(t)
	if got := Explain(v, AllProcesses, TaskOnly).String(); !strings.Contains(got, "db, 3 lines like: private error of db") {
		t.Errorf("with access, got\n%s", got)
	}
	denied := ExplainWithAccess(v, "", false, func(fs.FileInfo) bool { return false })
	if got := fmt.Sprintf("%#v", denied); strings.Contains(got, "private error") {
		t.Errorf("without access, got %s", got)
	}
}

// Scripts may take an entry of "tails" to mean that the run has failed.
func TestTailsOmitLiveRuns(t *testing.T) {
	if got := Explain(unhealthyTask(t), AllProcesses, TaskOnly); len(got.Report().Tails) != 0 || !strings.Contains(got.String(), "private error of web") {
		t.Errorf("got tails %v and\n%s", got.Report().Tails, got)
	}
}

func TestPeerIsNotQuotedToOtherReceivers(t *testing.T) {
	const notifyA, notifyB = "\nnotify: {command: mail a}", "\nnotify: {command: mail b}"
	for _, c := range []struct {
		own, peer string
		quoted    bool
	}{{"", notifyA, true}, {notifyA, notifyA, true}, {notifyA, notifyB, false}, {notifyA, "", false}} {
		x := &explainer{view: writeTask(t, webTask+c.own, task.Launch{}, nil)}
		x.explainPeer(writeTask(t, webTask+c.peer, task.Launch{}, nil), 80)
		x.insertPeers()
		if got := x.String(); strings.Contains(got, "of task shop: ") != c.quoted {
			t.Errorf("task with %q, peer with %q: got\n%s", c.own, c.peer, got)
		}
	}
}

func TestNamedFilesAreReadAsSandboxOwner(t *testing.T) {
	needs.Root(t)
	const nobody = 65534
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{NotAfter: time.Now().Add(-time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	expired := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	for name, c := range map[string]struct {
		dirMode, fileMode fs.FileMode
		padding           int
		want              bool
	}{
		"public":            {0o711, 0o644, 0, true},
		"private file":      {0o711, 0o600, 0, false},
		"private directory": {0o700, 0o644, 0, false},
		"large":             {0o711, 0o644, maxFileBytes, false},
	} {
		v := failedTask(t, "serve pipe.pem loop.pem site.pem", "TLS handshake failed")
		sandbox := v.Dir.Sandbox()
		other := filepath.Join(string(v.Dir), "other")
		must(t, os.Chown(sandbox, nobody, nobody),
			os.Mkdir(other, 0o700), os.Chmod(other, c.dirMode),
			os.WriteFile(other+"/cert", append(expired, make([]byte, c.padding)...), 0o600), os.Chmod(other+"/cert", c.fileMode),
			os.Symlink("../other/cert", sandbox+"/site.pem"),
			os.Symlink("loop.pem", sandbox+"/loop.pem"),
			syscall.Mkfifo(sandbox+"/pipe.pem", 0o644))
		if got := Explain(v, AllProcesses, TaskAndHost).String(); strings.Contains(got, "site.pem") != c.want {
			t.Errorf("%s: got\n%s", name, got)
		}
	}
}

func TestHungMountIsNotAccessed(t *testing.T) {
	needs.Root(t)
	hung := unkillable.Mount(t)
	defer hung.Close(t)
	for _, line := range []string{"TLS handshake failed", "cat: link/a.conf: No such file", hung.Dir + "/a/b: No space left on device"} {
		v := failedTask(t, "serve link/a.conf "+hung.Dir+"/b.conf", line)
		must(t, os.Symlink(hung.Dir, v.Dir.Sandbox()+"/link"))
		done := make(chan *Explanation, 1)
		go func() { done <- Explain(v, AllProcesses, TaskAndHost) }()
		wait.Until(t, "the explanation of "+line, func() bool { return len(done) > 0 })
	}
}

// explainTakenPort returns the findings about a task with this shim, whose port the test listens on.
func explainTakenPort(t *testing.T, shim int) string {
	x := newExplainer(writeTask(t, webTask, task.Launch{}, nil), "", true, nil)
	x.view.Shim = shim
	x.view.Launch.Ports = map[string]int{"http": listenOnAnyPort(t)}
	x.explainPeers()
	return x.String()
}

// A Mesos container on a CNI network has its own ports, although its task has no isolation.
func TestPortsOfAnotherNetworkAreUnknown(t *testing.T) {
	needs.Root(t)
	shim := exec.Command("sleep", "900")
	shim.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := shim.Start(); err != nil {
		t.Skipf("%sa network namespace: %v", needs.Prefix, err)
	}
	defer shim.Wait()
	defer shim.Process.Kill()
	for pid, want := range map[int]bool{os.Getpid(): true, shim.Process.Pid: false} {
		if got := explainTakenPort(t, pid); strings.Contains(got, "is in use by") != want {
			t.Errorf("in the same network: %v, got\n%s", want, got)
		}
	}
}
