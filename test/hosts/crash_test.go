package hosts

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// crash kills a task's shim, supervisor and main processes, and changes the boot ID. It requires
// privateMounts.
func (h *host) crash(dir task.Dir) {
	v, err := taskdir.Read(dir)
	h.must(err)
	h.must(unix.Kill(v.Shim, unix.SIGSTOP)) // or it would replace the supervisor
	pids := []int{v.Supervisor, v.Shim}
	for _, p := range v.State.Processes {
		if run := p.Last(); run.Live() {
			pids = append(pids, run.Pid)
		}
	}
	for _, pid := range pids {
		_ = unix.Kill(pid, unix.SIGKILL) // it may have died with the shim
		h.must(client.WaitForExit(h.t.Context(), pid))
	}
	id := rand.Text()
	h.mount(h.write(id, id+"\n"), "/proc/sys/kernel/random/boot_id", "", unix.MS_BIND)
}

func TestWhySuggestsRepeatingStepsAfterCrash(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	const advice = `run "dewar restart shop"`
	h := newHost(t)
	h.privateMounts()
	file := h.write("shop.yaml", `
name: shop
processes:
  - {name: prepare, cmdline: mkdir -p volatile}
  - name: web
    after: [prepare]
    restart: always
    min_duration: 100ms
    cmdline: touch volatile/socket && exec sleep 600
    check: {role: readiness, interval: 100ms, file: {path: volatile/socket, max_age: 1h}}
`)
	dir := task.Dir(filepath.Join(h.root, "shop"))
	volatile := filepath.Join(dir.Sandbox(), "volatile")
	awaitReady := func() {
		wait.Until(t, "the server", func() bool { return strings.Contains(h.dewar(0, "status", "--json", "shop"), `"ready":true`) })
	}
	explainFailure := func() string { return h.dewar(1, "wait", "--ready", "shop") }
	h.dewar(0, "run", "--detach", "--wait", "--isolation", "none", "--task-id", "shop", file)
	defer h.dewar(0, "kill", "--now", "shop")

	h.crash(dir)
	h.must(os.RemoveAll(volatile))
	h.dewar(0, "resume", "--all")
	h.wantText(explainFailure(), "prepare did not run again", advice)
	h.dewar(0, "restart", "shop")
	awaitReady()

	// A crash is not the cause if the service has worked since.
	h.crash(dir)
	h.dewar(0, "resume", "--all")
	awaitReady()
	h.must(os.RemoveAll(volatile))
	h.dewar(0, "restart", "shop", "web")
	if output := explainFailure(); strings.Contains(output, advice) {
		t.Errorf("the crash is blamed:\n%s", output)
	}
}
