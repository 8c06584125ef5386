package supervisor

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// withoutCgroups returns a task that starts a writer and then runs until it is stopped.
func (v testVolume) withoutCgroups() *fixture {
	f := v.newTask(shellProcess("db", "echo up >>data/log; exec sleep 1000"))
	f.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	return f
}

// startOutsider starts a process that is no descendant of a task, in the volume and in its own session.
func (v testVolume) startOutsider(edit func(*exec.Cmd)) *exec.Cmd {
	cmd := exec.Command("sleep", "1000")
	cmd.Dir = v.path
	cmd.Env = []string{}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	edit(cmd)
	if err := cmd.Start(); err != nil {
		v.Fatal(err)
	}
	v.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	return cmd
}

func (v testVolume) open(path string, flag int) *os.File {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		v.Fatal(err)
	}
	v.Cleanup(func() { f.Close() })
	return f
}

// giveTerminal gives a command a controlling terminal.
func (v testVolume) giveTerminal(cmd *exec.Cmd) {
	master := int(v.open("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY).Fd())
	number, err := unix.IoctlGetInt(master, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(master, unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		v.Fatal(err)
	}
	cmd.Stdin = v.open("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY)
	cmd.SysProcAttr.Setctty = true
}

func TestLeftoversAreAwaited(t *testing.T) {
	needs.Time(t)
	for name, edit := range map[string]func(testVolume, *fixture, *exec.Cmd){
		"working directory": func(testVolume, *fixture, *exec.Cmd) {},
		"open file": func(v testVolume, _ *fixture, cmd *exec.Cmd) {
			cmd.Dir = "/"
			cmd.Stdout = v.open(filepath.Join(v.path, "log"), os.O_WRONLY)
		},
		"reader of the task": func(v testVolume, old *fixture, cmd *exec.Cmd) {
			cmd.Dir = old.dir.Sandbox()
			cmd.Env = []string{"DEWAR_TASK_ID=" + old.id}
			cmd.Stdin = v.open(filepath.Join(v.path, "log"), os.O_RDONLY)
		},
		"exec with a terminal": func(v testVolume, old *fixture, cmd *exec.Cmd) {
			cmd.Dir = old.dir.Sandbox()
			cmd.Env = []string{"DEWAR_TASK_ID=" + old.id}
			v.giveTerminal(cmd)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newTestVolume(t)
			old, next := v.withoutCgroups(), v.newTask(nextWriter())
			v.startWriter(old)
			left := v.startOutsider(func(cmd *exec.Cmd) { edit(v, old, cmd) })
			old.request("/v1/kill", `{}`, http.StatusOK)
			old.waitFinished()
			next.start()
			next.waitForReason(fmt.Sprintf("sleep (pid %d) after the end of task %s", left.Process.Pid, old.id))
			v.checkLog("up")
			old.kill(left.Process.Pid)
			next.waitFinished()
			v.checkLog("up next")
		})
	}
}

// Redis overwrites its environment, so only its parent shows that "dewar exec" has started it.
func TestExecWithoutEnvironmentIsAwaited(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	v := newTestVolume(t)
	old, next := v.withoutCgroups(), v.newTask(nextWriter())
	v.startWriter(old)
	cli := filepath.Join(t.TempDir(), "dewar")
	if err := os.Symlink("/bin/sh", cli); err != nil {
		t.Fatal(err)
	}
	v.startOutsider(func(cmd *exec.Cmd) {
		cmd.Path = cli
		cmd.Args = []string{cli, "-c", `setsid -c sh -c 'cd "$0"; echo $$ >"$1"; exec sleep 100' "$@"; exit`, "sh", v.path, old.sandbox("command")}
		cmd.Dir = "/"
		v.giveTerminal(cmd)
		cmd.SysProcAttr.Setctty = false
	})
	old.waitFor("the command", func() bool {
		data, _ := os.ReadFile(old.sandbox("command"))
		return len(data) > 0
	})
	old.request("/v1/kill", `{}`, http.StatusOK)
	old.waitFinished()
	next.start()
	next.waitForReason(fmt.Sprintf("(pid %d)", old.readPid("command")))
	old.kill(old.readPid("command"))
	next.waitFinished()
	v.checkLog("up next")
}

func TestOutsidersDoNotDelayRestart(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	v := newTestVolume(t)
	old, next := v.withoutCgroups(), v.newTask(nextWriter())
	earlier, err := proc.ReadStat(v.startOutsider(func(*exec.Cmd) {}).Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	old.waitFor("a later clock tick", func() bool { return uint64(proc.BootTime()/1e7) > earlier.Start+1 })
	v.startWriter(old)
	v.startOutsider(v.giveTerminal)
	v.startOutsider(func(cmd *exec.Cmd) { // like the observer
		cmd.Dir = "/"
		cmd.Stdin = v.open(v.path, os.O_RDONLY)
	})
	for _, cwd := range []string{"/", v.path} { // like a log shipper and a backup
		v.startOutsider(func(cmd *exec.Cmd) {
			cmd.Dir = cwd
			cmd.Stdin = v.open(filepath.Join(v.path, "log"), os.O_RDONLY)
		})
	}
	if os.Geteuid() == 0 {
		v.startOutsider(func(cmd *exec.Cmd) {
			cmd.Dir = "/"
			cmd.Stdin = v.open(filepath.Join(v.path, "log"), os.O_RDONLY)
			cmd.SysProcAttr.Credential = &syscall.Credential{Uid: 65534, Gid: 65534}
		})
	}
	left := v.startOutsider(func(*exec.Cmd) {}) // so that the next task has to look too
	old.request("/v1/kill", `{}`, http.StatusOK)
	old.waitFinished()
	next.start()
	next.waitForReason(fmt.Sprintf("by sleep (pid %d) after", left.Process.Pid))
	old.kill(left.Process.Pid)
	next.waitFinished()
	v.checkLog("up next")
}

// A daemon that has left its session and overwritten its environment survives the shim.
func TestRestartAfterLostShimAwaitsDaemon(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	v := newTestVolume(t)
	f := v.newTask(shellProcess("db", `[ -e daemon ] || { setsid env -i sleep 1000 >>data/log & echo $! >daemon; }; echo up >>data/log; exec sleep 1000`))
	f.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	v.startWriter(f)
	daemon := f.readPid("daemon")
	defer unix.Kill(daemon, unix.SIGKILL)
	f.waitFor("the daemon to drop its environment", func() bool {
		name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", daemon))
		return string(name) == "sleep\n"
	})
	f.killLockHolder(f.dir.ShimLock())
	f.waitForReason(fmt.Sprintf("sleep (pid %d)", daemon))
	v.checkLog("up")
	f.kill(daemon)
	f.waitFor("the next run", func() bool { return v.log() == "up up" })
}

// With RemoveIPC, systemd-logind deletes a user's files in /dev/shm.
func TestDeletedClaimIsRenewed(t *testing.T) {
	needs.User(t)
	needs.Time(t)
	t.Parallel()
	v := newTestVolume(t)
	f := v.newTask(shellProcess("db", "exec sleep 1000"))
	mountPoint := filepath.Join(string(f.dir), task.Storage{Name: "data"}.ContainerPath())
	f.remove(mountPoint)
	var stat unix.Stat_t
	if err := errors.Join(os.Rename(v.path, mountPoint), unix.Stat(mountPoint, &stat)); err != nil {
		t.Fatal(err)
	}
	f.start()
	f.waitStarted("db")
	files := fmt.Sprintf("/dev/shm/dewar-claims-%d/%d-%d", os.Geteuid(), stat.Dev, stat.Ino)
	f.remove(files + ".lock")
	f.remove(files + ".claim")
	f.waitFor("the new claim", func() bool {
		record, _ := os.ReadFile(files + ".claim")
		return strings.Contains(string(record), f.id)
	})
	if holder := f.lockHolder(files + ".lock"); holder != f.lockHolder(f.dir.Lock()) {
		t.Errorf("process %d has the lock", holder)
	}
	f.request("/v1/kill", `{}`, http.StatusOK)
	f.waitFinished()
}
