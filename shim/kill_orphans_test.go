package shim_test

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestOrphansOfAnotherUser covers a process of a recorded session that has become root. All
// others are killed, and the error names it while it is alive.
func TestOrphansOfAnotherUser(t *testing.T) {
	needs.Root(t)
	const user = 65533
	f := &fixture{t: t, dir: newDir(t)}
	live := func(uid uint32, env ...string) *exec.Cmd {
		t.Helper()
		cmd := exec.Command("/bin/sleep", "1000")
		cmd.Env = env
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			cmd.Process.Kill() // normally it has died already
			cmd.Wait()
		})
		// Start returns during the execve, before the process has its name and environment.
		waitFor(t, "the process to finish its execve", func() bool {
			environ, _ := os.ReadFile("/proc/" + itoa(cmd.Process.Pid) + "/environ")
			return len(environ) > 0
		})
		return cmd
	}
	roots := live(0)
	// This process has a later pid, so that it is killed after the other one has been
	// found.
	ours := live(user, "DEWAR_TASK_ID=the-task", "HOME="+f.dir.Sandbox())
	boot, err := proc.BootID()
	if err != nil {
		t.Fatal(err)
	}
	st, err := proc.ReadStat(roots.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	runs := []protocol.Status{{State: protocol.Running, Pid: st.Pid, Start: st.Start, Boot: boot}}
	killOrphans := func() (err error) {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		f.asUser(user, func() { err = client.KillOrphans(ctx, f.dir, "the-task", runs) })
		return err
	}
	if err := killOrphans(); err == nil || !strings.Contains(err.Error(), "kill process "+itoa(st.Pid)+" (sleep)") {
		t.Errorf("got %v, want an error that names the process", err)
	}
	if alive(ours.Process.Pid) {
		t.Error("the user's process is still alive")
	}
	if !alive(st.Pid) {
		t.Fatal("root's process was killed")
	}
	if err := roots.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	roots.Wait()
	if err := killOrphans(); err != nil {
		t.Error(err)
	}
}

// TestShimKilled checks that the main processes die with the shim, and that KillOrphans kills
// the rest.
func TestShimKilled(t *testing.T) {
	f := start(t)
	ids := []task.RunID{
		f.spawn("plain", "sleep 1000"),
		f.spawn("tree", sessionMemberScript("sleep 1000")+daemonScript("sleep 1000")+"env -i sleep 1000 & echo $! > unmarked; touch up; sleep 1000"),
	}
	for _, id := range ids {
		f.waitEvent(protocol.EventStarted, id)
	}
	waitFor(t, "all descendants to start", func() bool { return f.sandboxFile("up") == "" })
	if err := f.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := f.cmd.Wait(); err == nil {
		t.Fatal("the killed shim exited with status 0")
	}
	if pid, err := filelock.Holder(f.dir.ShimLock()); pid != 0 || err != nil {
		t.Errorf("the lock is held by %d, %v", pid, err)
	}
	for range f.conn.Events() {
	}
	for _, id := range ids {
		s := f.status(id)
		waitFor(t, "the main process to die with the shim", func() bool { return !proc.Alive(s.Pid, s.Start) })
	}
	f.killOrphans()
	for _, name := range []string{"member", "orphan", "unmarked"} {
		if alive(f.readPidFile(name)) {
			t.Errorf("process %q is still alive", name)
		}
	}
	for _, id := range ids {
		if s := f.status(id); s.State != protocol.Running || alive(s.Pid) {
			t.Errorf("status %+v", s)
		}
	}
}

// TestKillOrphansIgnoresReusedPid checks that a process with a reused pid is not killed.
func TestKillOrphansIgnoresReusedPid(t *testing.T) {
	f := start(t)
	other := exec.Command("/bin/sleep", "1000")
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		other.Process.Kill()
		other.Wait()
	}()
	st, err := proc.ReadStat(other.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	boot, err := proc.BootID()
	if err != nil {
		t.Fatal(err)
	}
	f.killOrphans(
		protocol.Status{State: protocol.Running, Pid: st.Pid, Start: st.Start + 1, Boot: boot},
		protocol.Status{State: protocol.Running, Pid: st.Pid, Start: st.Start, Boot: "another"},
	)
	if !alive(other.Process.Pid) {
		t.Error("an unrelated process was killed")
	}
}
