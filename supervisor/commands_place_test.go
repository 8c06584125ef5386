package supervisor

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/unkillable"
)

// TestCheckIsLikeItsProcess: a check has the user, groups, umask, limits, capabilities,
// priorities, namespaces, directory and environment of its process, and sees nothing of
// the supervisor's.
func TestCheckIsLikeItsProcess(t *testing.T) {
	needs.Root(t)
	const look = `{ id; umask; ulimit -aS; ulimit -aH; nice; pwd; cat /proc/self/oom_score_adj; ls -l /proc/self/ns | sed 's/.*-> //'
		grep -E '^(Uid|Gid|Groups|SigBlk|SigIgn|Cap|NoNew|Seccomp|Cpus_allowed_list)' /proc/self/status; env | sort; } > `
	for _, user := range []string{"root", "nobody"} {
		t.Run(user, func(t *testing.T) {
			t.Parallel()
			p := checked(sh("web", look+"process.new && mv process.new process; exec sleep 1000"), task.Check{Shell: look + "check.new && mv check.new check"})
			umask, nice, adj := task.Umask(0o027), 5, 300
			p.Umask, p.Nice, p.OOMScoreAdj = &umask, &nice, &adj
			p.Rlimits = map[string]task.Rlimit{"nofile": {Soft: 77, Hard: 78}}
			p.Env = map[string]string{"MINE": "mine"}
			spec := tasks(p)
			spec.User = user
			w := newWorld(t, spec, "SECRET=ours")
			w.start()
			w.until("both have looked", func() bool { return w.text("check") != "" && w.text("process") != "" })
			seen := func(name string) []string {
				return slices.DeleteFunc(strings.Split(w.text(name), "\n"), func(line string) bool {
					variable, _, _ := strings.Cut(line, "=")
					return slices.Contains([]string{"DEWAR_COMMAND", "DEWAR_PID", "NOTIFY_SOCKET"}, variable)
				})
			}
			if process, check := seen("process"), seen("check"); !slices.Equal(process, check) || !slices.Contains(check, "MINE=mine") {
				t.Error(cmp.Diff(process, check))
			}
			var files [2]syscall.Stat_t
			for i, name := range []string{"process", "check"} {
				if err := syscall.Stat(w.sandbox(name), &files[i]); err != nil {
					t.Fatal(err)
				}
			}
			if a, b := files[0], files[1]; a.Uid != b.Uid || a.Gid != b.Gid || a.Mode != b.Mode {
				t.Errorf("what the process made is %d:%d's, %o; what the check made %d:%d's, %o", a.Uid, a.Gid, a.Mode, b.Uid, b.Gid, b.Mode)
			}
			w.ask("/v1/kill", `{"grace":0}`, 200)
			w.finished()
		})
	}
}

// TestCheckIsGreedy: a check does not use the task's resources. It fails for want of
// memory, while its process, which has a low limit, lives on.
func TestCheckIsGreedy(t *testing.T) {
	needGroups(t, "memory")
	needs.Program(t, "python3")
	spec := tasks(checked(sh("web", "exec sleep 1000"), task.Check{Shell: `exec python3 -c "b'x' * (2 << 30)"`}))
	spec.Resources = &task.Resources{RAM: 64 << 20}
	w := newWorld(t, spec)
	w.start()
	w.until("it was asked", func() bool { return len(w.answers("web")) > 0 })
	for _, a := range w.answers("web") {
		if a.Outcome != judge.Inconclusive && a.Reason != "out of memory: the command may have 256 MB" {
			t.Errorf("%+v", a)
		}
	}
	if r := w.last("web"); r.Run != 0 || !r.Live() {
		t.Errorf("%+v", r)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	if s := w.finished(); s.State != machine.Killed {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
}

// TestOrphanKillPassesBySnares: a process whose environment cannot be read does not prevent
// the kill of other processes that a command has left.
func TestOrphanKillPassesBySnares(t *testing.T) {
	needs.Root(t)
	fs := unkillable.Mount(t)
	dir := task.Dir(t.TempDir())
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	snare := exec.Command(self, "payload", "snare", fs.Dir+"/file")
	snare.Dir = string(dir)
	left := exec.Command("/bin/sleep", "1000")
	left.Env, left.Dir = []string{"DEWAR_COMMAND=x"}, string(dir)
	for _, c := range []*exec.Cmd{snare, left} {
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
	}
	fs.Opened(t)
	fs.Asked(t)
	if err := os.WriteFile(string(dir)+"/go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(patience); !isSnare(snare.Process.Pid); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("nobody waits for the memory's lock")
		}
	}
	buried := make(chan error, 1)
	go func() {
		end, err := time.Now().Add(patience), context.DeadlineExceeded
		for errors.Is(err, context.DeadlineExceeded) && time.Now().Before(end) { // each check tries it in its own time
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			err = client.KillCommandOrphans(ctx, dir, "DEWAR_COMMAND=", client.Anybody, 0, 0)
			cancel()
		}
		buried <- err
	}()
	select {
	case err := <-buried:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience / 2):
		t.Error("it waits")
	}
	fs.Close(t)
	_ = snare.Process.Kill() // the end of its file system has ended it
	_ = snare.Wait()
	if err := left.Wait(); err == nil || err.Error() != "signal: killed" {
		t.Errorf("what was left: %v", err)
	}
}
