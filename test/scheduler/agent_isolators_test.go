package scheduler

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/taskview"
)

// Jobs and the local commands work on an agent that is configured as in production.
func TestAgentWithIsolators(t *testing.T) {
	needs.Time(t)
	for _, layout := range []string{"v1", "leaf"} {
		t.Run(layout, func(t *testing.T) {
			a := newIsolatedAgent(t, layout == "leaf")
			task := a.deployContainedJob()
			if !a.leaf {
				a.checkGreedyProbe(task)
			}
			a.dewar(0, "snooze", task.ID, "--for", "1h", "--reason", "to test it")
			a.checkInspection(task)
			a.checkExec(task)
			a.checkProcessCommands(task)
			a.checkTaskCommands(task)
			a.checkShmIsKept(task)
			a.dewar(0, "unsnooze", task.ID)
			a.checkDestruction(task)
		})
	}
}

// This covers what differs without an image, and overload. Unlike a job with an image, whose probes
// take 12 seconds there, it is fast enough for a guest.
func TestPlainJobWithIsolators(t *testing.T) {
	needs.FullCheck(t)
	needs.Repeat(t, needs.InV2Guest)
	needs.Time(t)
	for _, layout := range []string{"v1", "leaf"} {
		t.Run(layout, func(t *testing.T) { newIsolatedAgent(t, layout == "leaf").checkPlainJob() })
	}
}

func (a isolatedAgent) checkPlainJob() {
	cpu := 0.1 // v1 reports only throttling, so even a busy host must be able to exhaust the quota
	if a.leaf {
		cpu = 0.5 // for the guest
	}
	a.requireOK(a.Do(a.Context(), http.MethodPost, "/v1/jobs", fmt.Appendf(nil, plainJob, cpu), nil))
	task := a.waitForTask("plain", "")
	a.requireOK(os.WriteFile(task.Directory+"/sandbox/busy", nil, 0o644))
	a.waitForMatch(`quota was exhausted|waited \S+ for a CPU`, "status", "--json", task.ID)
	a.requireOK(os.Remove(task.Directory + "/sandbox/busy"))

	a.checkContains(a.dewar(0, "exec", task.ID, "--", "sh", "-c", "cat /proc/$DEWAR_PID/cmdline"), "sleep\x001000")
	a.checkExec(task)
	pid := a.serverPID(task)
	a.requireOK(syscall.Kill(pid, syscall.SIGSTOP))
	a.waitForMatch(fmt.Sprintf(`kill -CONT %d\b`, pid), "why", task.ID, "server")
	a.requireOK(syscall.Kill(pid, syscall.SIGCONT))
	if a.leaf { // nothing limits a command there
		a.requireOK(os.WriteFile(task.Directory+"/sandbox/greedy", nil, 0o644))
		a.waitForMatch("Memory limit exceeded", "job", "history", "root/test/plain")
	}
	a.dewar(0, "job", "stop", "--wait", "root/test/plain")
}

// checkGreedyProbe checks that a command can have the container's unused memory, and no more.
func (a isolatedAgent) checkGreedyProbe(task taskview.Status) {
	server := a.serverPID(task)
	a.requireOK(os.WriteFile(a.inVolume("allocate"), []byte("100M"), 0o644))
	a.waitForMatch(`out of memory \(limit \d+ MB, the unused part of the container's 128 MB\)`, "status", task.ID)
	a.requireOK(os.WriteFile(a.inVolume("allocate"), []byte("34M"), 0o644))
	a.waitInVolume("got-34M")
	a.requireOK(os.Rename(a.inVolume("allocate"), a.inVolume("drain")))
	a.waitInVolume("got-freed-memory")
	if a.serverPID(task) != server {
		a.Error("the server was restarted")
	}
}

func (a isolatedAgent) checkInspection(task taskview.Status) {
	a.checkContains(a.dewar(0, "status"), "db")
	a.checkContains(a.dewar(0, "status", "--pid", strconv.Itoa(a.serverPID(task))), "run 0 of server")
	a.waitForMatch(`(?m)^\W*server .*\d[KM] `, "top", "--once", "--interval", "100ms", task.ID)
	a.checkContains(a.dewar(0, "why", task.ID), "ACTIVE")
	a.checkContains(a.dewar(0, "logs", task.ID), "serving")
	a.checkContains(a.dewar(0, "tail", task.ID, "server"), "serving")
	a.checkContains(a.dewar(0, "read", task.ID), "migrate")
	a.checkContains(a.dewar(0, "graph", task.ID), "migrate", "server")
	a.checkContains(a.dewar(0, "metrics", task.ID), `process="server"`)
	a.checkContains(a.dewar(0, "image", "list"), "/db")
	a.waitFor("the capture", func() bool { // it has only three seconds
		a.dewar(0, "evidence", task.ID, "server")
		return pathExists(a.inVolume("captured"))
	})
}

// checkExec checks that a command reports its status, and does not outlive "dewar exec".
func (a isolatedAgent) checkExec(task taskview.Status) {
	a.checkContains(a.dewar(7, "exec", task.ID, "--", "sh", "-c", "echo in $DEWAR_PROCESS; exit 7"), "in server")

	input, writer, err := os.Pipe()
	a.requireOK(err)
	defer writer.Close()
	cmd := exec.Command(a.program, "exec", task.ID, "--", "sh", "-c", "echo started; exec sleep 1000")
	cmd.Env = a.env
	cmd.Stdin = input
	output, err := cmd.StdoutPipe()
	a.requireOK(err)
	a.requireOK(cmd.Start())
	input.Close()
	_, err = bufio.NewReader(output).ReadString('\n')
	a.requireOK(err)
	a.requireOK(cmd.Process.Kill())
	_ = cmd.Wait() // it was killed
	a.waitFor("the command to close its input", func() bool {
		_, err := io.WriteString(writer, "\n")
		return err != nil
	})
}

func (a isolatedAgent) checkProcessCommands(task taskview.Status) {
	a.dewar(0, "reload", task.ID)
	a.waitInVolume("reloaded")
	a.dewar(0, "signal", task.ID, "server", "USR1")
	a.waitInVolume("signaled")
	a.dewar(0, "restart", task.ID, "server")
	a.waitInVolume("drained-0")
	a.waitInVolume("run-1")
}

func (a isolatedAgent) checkTaskCommands(task taskview.Status) {
	server := a.serverPID(task)
	a.dewar(0, "upgrade", task.ID)
	a.dewar(0, "resume", task.ID)
	a.dewar(5, "rm", task.ID)
	if a.leaf {
		a.checkContains(a.dewar(100, "pause", task.ID), "cgroup")
		a.checkContains(a.dewar(100, "resize", task.ID, "--ram", "90MB"), "cgroup")
	} else {
		a.dewar(0, "pause", task.ID)
		a.dewar(0, "unpause", task.ID)
		a.dewar(0, "resize", task.ID, "--ram", "90MB")
		a.waitForMatch(` 90M `, "top", "--once", "--interval", "100ms", task.ID)
	}
	if a.serverPID(task) != server {
		a.Error("the server was restarted")
	}
}

// checkShmIsKept checks that gc does not take a task for dead because it cannot see it, or because
// none of its processes is running.
func (a isolatedAgent) checkShmIsKept(task taskview.Status) {
	a.gcInNamespaces(task.Directory)
	a.dewar(0, "stop", task.ID, "server")
	a.waitForMatch(`(?m)^server +WAITING`, "status", task.ID)
	a.dewar(0, "gc")
	a.gcInNamespaces(a.TempDir())
	a.gcInNamespaces(a.WorkDir(0))
	a.dewar(0, "start", task.ID, "server")
	a.waitInVolume("run-2")
	a.dewar(0, "exec", task.ID, "--", "sh", "-c", "test -s /dev/shm/cache")
}

// checkDestruction has the agent destroy the container. Its successor frees the shared memory.
func (a isolatedAgent) checkDestruction(task taskview.Status) {
	shm := container.ShmDir(task.Directory)
	if !pathExists(shm) {
		a.Fatalf("%s does not exist", shm)
	}
	if a.leaf { // nothing limits a command there
		a.requireOK(os.WriteFile(a.inVolume("allocate"), []byte("100M"), 0o644))
	} else {
		wait.KillTogether(a.T, task.Shim, task.Supervisor)
	}
	a.dewar(4, "wait", "--timeout", waitTimeout.String(), task.ID)
	a.requireOK(os.RemoveAll(a.inVolume("allocate")))
	a.requireOK(os.Remove(a.inVolume("drained-0")))
	next := a.waitForTask("db", task.ID)
	a.waitFor("the shared memory to be freed", func() bool { return !pathExists(shm) })

	a.dewar(0, "kill", next.ID)
	a.waitInVolume("drained-0")
	a.dewar(0, "job", "stop", "--wait", "root/test/db")
}
