package hosts

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/wait"
)

func (h *host) denyCall(number uint32) {
	h.failCalls(unix.EPERM, loadCallNumber, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: number, Jf: 1})
}

// Under a profile that denies clone3 with EPERM, isolated runs and their commands start. Read-only
// paths stay read-only, and what the profile denies stays denied.
func TestIsolationWithOldSeccompProfile(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	needs.Program(t, "busybox")
	for name, c := range map[string]struct{ allNewCalls, image bool }{
		"clone3":               {},
		"clone3, image":        {image: true},
		"all new calls":        {allNewCalls: true},
		"all new calls, image": {allNewCalls: true, image: true},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			guarded := h.dir + "/guarded"
			h.must(os.Mkdir(guarded, 0o755))
			fields := fmt.Sprintf("isolation: {read_only: [%s]}", guarded)
			if c.image {
				r := registry.Start(t)
				r.Push("app", registry.Config{})
				fields = fmt.Sprintf("image: %s/app\nisolation: {volumes: [{source: %s, target: /guarded, read_only: true}]}", r.Host, guarded)
				guarded = "/guarded"
			}
			h.denyCall(unix.SYS_SCHED_SETAFFINITY)
			h.denyCall(unix.SYS_CLONE3)
			if c.allNewCalls {
				h.failNewCalls(unix.EPERM)
			}
			h.start(fields+`
processes:
  - name: main
    env: {LC_ALL: C}
    cmdline: touch `+guarded+`/file 2>&1 | grep -o Read-only; exec sleep 300
    check: {shell: "true", interval: 100ms, timeout: 1m}
`, "--wait", "--timeout", "1m")
			h.waitForLog("Read-only")
			h.wantText(h.dewar(1, "exec", "svc", "--", "busybox", "taskset", "1", "true"), "Operation not permitted")
		})
	}
}

// Without openat2, no path can be resolved inside the isolation. The process is not to blame.
func TestPathChecksWithOldSeccompProfile(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	for name, probe := range map[string]string{
		"file":   "file: {path: heartbeat, max_age: 1h}",
		"socket": "http: {socket: web.sock, path: /}",
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.failNewCalls(unix.EPERM)
			h.start("isolation: {users: private}\nprocesses: [{name: main, cmdline: exec sleep 300, check: {interval: 100ms, timeout: 1m, " + probe + "}}]")
			wait.Until(t, "a probe that could not be performed", func() bool {
				_, status := h.try("status", "svc")
				return strings.Contains(status, unix.ENOSYS.Error())
			})
		})
	}
}

// A profile that allows clone3 gets no additional filter.
func TestOtherSeccompProfileIsUnchanged(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	h := newHost(t)
	h.denyCall(unix.SYS_FCHMODAT2)
	status, err := os.ReadFile("/proc/thread-self/status")
	h.must(err)
	_, rest, found := strings.Cut(string(status), "Seccomp_filters:")
	if !found {
		t.Skip(needs.Prefix + "Linux 5.9 or later")
	}
	h.start("isolation: {seccomp: none}\nprocesses: [{name: main, cmdline: grep Seccomp_filters /proc/self/status; exec sleep 300}]")
	h.waitForLog("Seccomp_filters:\t" + strings.Fields(rest)[0])
}
