package supervisor

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
)

// A check has the user, groups, umask, limits, capabilities, priorities, namespaces, directory
// and environment of its process, and inherits nothing from the supervisor.
func TestCheckInheritsProcessAttributes(t *testing.T) {
	needs.Root(t)
	const report = `{ id; umask; ulimit -aS; ulimit -aH; nice; pwd; cat /proc/self/oom_score_adj; ls -l /proc/self/ns | sed 's/.*-> //'
		grep -E '^(Uid|Gid|Groups|SigBlk|SigIgn|Cap|NoNew|Seccomp|Cpus_allowed_list)' /proc/self/status; env | sort; } > `
	for _, user := range []string{"root", "nobody"} {
		t.Run(user, func(t *testing.T) {
			t.Parallel()
			p := withCheck(shellProcess("web", report+"process.new && mv process.new process; exec sleep 1000"), task.Check{Shell: report + "check.new && mv check.new check"})
			umask, nice, adj := task.Umask(0o027), 5, 300
			p.Umask, p.Nice, p.OOMScoreAdj = &umask, &nice, &adj
			p.Rlimits = map[string]task.Rlimit{"nofile": {Soft: 77, Hard: 78}}
			p.Env = map[string]string{"MINE": "mine"}
			spec := taskOf(p)
			spec.User = user
			f := newFixture(t, spec, "SECRET=ours")
			f.start()
			f.waitFor("the process and the check write their reports", func() bool { return f.readFile("check") != "" && f.readFile("process") != "" })
			seen := func(name string) []string {
				return slices.DeleteFunc(strings.Split(f.readFile(name), "\n"), func(line string) bool {
					variable, _, _ := strings.Cut(line, "=")
					return slices.Contains([]string{"DEWAR_COMMAND", "DEWAR_PID", "NOTIFY_SOCKET"}, variable)
				})
			}
			if process, check := seen("process"), seen("check"); !slices.Equal(process, check) || !slices.Contains(check, "MINE=mine") {
				t.Error(cmp.Diff(process, check))
			}
			var files [2]syscall.Stat_t
			for i, name := range []string{"process", "check"} {
				if err := syscall.Stat(f.sandbox(name), &files[i]); err != nil {
					t.Fatal(err)
				}
			}
			process, check := files[0], files[1]
			if check.Uid != process.Uid {
				t.Errorf("the check's file: Uid = %v, want %v like the process's", check.Uid, process.Uid)
			}
			if check.Gid != process.Gid {
				t.Errorf("the check's file: Gid = %v, want %v like the process's", check.Gid, process.Gid)
			}
			if check.Mode != process.Mode {
				t.Errorf("the check's file: Mode = %o, want %o like the process's", check.Mode, process.Mode)
			}
			f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
			f.waitFinished()
		})
	}
}

// A check does not consume the task's resources. It runs out of memory while its process, which
// has a low limit, survives.
func TestCheckMemoryIsLimitedSeparately(t *testing.T) {
	needs.Time(t)
	requireCgroups(t, "memory")
	needs.Program(t, "python3")
	spec := taskOf(withCheck(shellProcess("web", "exec sleep 1000"), task.Check{Shell: `exec python3 -c "b'x' * (2 << 30)"`}))
	spec.Resources = &task.Resources{RAM: 64 << 20}
	f := newFixture(t, spec)
	f.start()
	f.waitFor("a probe completes", func() bool { return len(f.checkResults("web")) > 0 })
	for _, a := range f.checkResults("web") {
		if a.Outcome != judge.Inconclusive && a.Reason != "out of memory (limit 256 MB)" {
			t.Errorf("got %+v, want Inconclusive or out of memory", a)
		}
	}
	if r := f.lastRun("web"); r.Run != 0 || !r.Live() {
		t.Errorf("got %+v, want run 0 to be live", r)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	if s := f.waitFinished(); s.State != machine.Killed {
		t.Errorf("got %s: %s; want KILLED", s.State, s.Reason)
	}
}

// A process with an unreadable environment does not prevent killing a command's other leftover
// processes.
func TestOrphanKillSkipsBlockedProcesses(t *testing.T) {
	needs.Root(t)
	fs := unkillable.Mount(t)
	dir := task.Dir(t.TempDir())
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	blocked := exec.Command(self, "payload", "snare", fs.Dir+"/file")
	blocked.Dir = string(dir)
	left := exec.Command("/bin/sleep", "1000")
	left.Env, left.Dir = []string{"DEWAR_COMMAND=x"}, string(dir)
	for _, c := range []*exec.Cmd{blocked, left} {
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
	}
	fs.ServeOpen(t)
	fs.WaitForRequest(t)
	if err := os.WriteFile(string(dir)+"/go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(testTimeout); !isBlockingMemory(blocked.Process.Pid); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("no process is blocked on the memory lock")
		}
	}
	killed := make(chan error, 1)
	go func() {
		end, err := time.Now().Add(testTimeout), context.DeadlineExceeded
		for errors.Is(err, context.DeadlineExceeded) && time.Now().Before(end) { // each check tries it in its own time
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			err = client.KillCommandOrphans(ctx, dir, "DEWAR_COMMAND=", client.AnyUID, 0, 0)
			cancel()
		}
		killed <- err
	}()
	select {
	case err := <-killed:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(testTimeout / 2):
		t.Error("KillCommandOrphans is blocked")
	}
	fs.Close(t)
	_ = blocked.Process.Kill() // it exited when its file system went away
	_ = blocked.Wait()
	if err := left.Wait(); err == nil || err.Error() != "signal: killed" {
		t.Errorf("the leftover process exited with %v, want SIGKILL", err)
	}
}
