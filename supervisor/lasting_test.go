package supervisor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// heldTo returns the limits of the task and of a process as the kernel has them.
func (w *world) heldTo(process string) string {
	w.Helper()
	var said []string
	for _, g := range []cgroup.Group{w.tree().Task(), w.tree().Process(process)} {
		u, err := g.Usage()
		if err != nil {
			w.Fatal(err)
		}
		said = append(said, fmt.Sprintf("%dMB %d", u.MemoryLimit>>20, u.PidsLimit))
	}
	return strings.Join(said, ", ")
}

// The limits of the task and of its processes, from the file or from later requests,
// stay in force while no supervisor lives, and the next one does not change them.
func TestGroupsLimitsLast(t *testing.T) {
	needGroups(t, "memory", "pids", "cpu")
	// While b's child is killed, a allocates no memory: the kernel might kill it, too.
	a := sh("a", `mkfifo fork; read go < fork; sh -c 'n=0; while [ $n -lt 60 ]; do sleep 1000 & n=$((n+1)); done'; exec sleep 1000`)
	a.Resources = &task.Resources{RAM: 64 << 20}
	b := sh("b", parent)
	spec := tasks(a, b)
	spec.Resources = &task.Resources{RAM: 256 << 20, Pids: 60, CPU: 1, CPUHard: 1}
	w := newWorld(t, spec)
	away := w.leash()
	w.start()
	w.untilStarted("a")
	w.untilStarted("b")
	w.holdsTo("a", "256MB 60, 64MB -1")
	w.ask("/v1/resize", `{"limits":{"ram":"48MB","pids":12}}`, 409) // a's own limit would be higher than that
	w.ask("/v1/resize", `{"process":"a","limits":{"ram":"32MB"}}`, 200)
	w.ask("/v1/resize", `{"limits":{"ram":"48MB","pids":12}}`, 200)
	const want = "48MB 12, 32MB -1"
	w.holdsTo("a", want)
	groups := inodes(t, w.tree().Task())

	w.sendAway(away)
	w.holdsTo("a", want)
	w.write(w.sandbox("go"), "")
	w.until("b's child has died", func() bool { return fileExists(w.sandbox("died")) })
	w.write(w.sandbox("fork"), "\n")
	w.until("a can fork no more", func() bool { return strings.Contains(w.text(".logs/a/0/stderr"), "fork") })
	w.holdsTo("a", want)
	w.remove(away)
	if r := w.oomKilled("b", 1); r.OOM.Limit != machine.LevelTask || r.OOM.Bytes != 48<<20 {
		t.Errorf("%+v", r)
	}
	w.holdsTo("a", want)
	if now := inodes(t, w.tree().Task()); !slices.Equal(now, groups) {
		t.Errorf("the groups are %v, they were %v", now, groups)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

func (w *world) holdsTo(process, want string) {
	w.Helper()
	if got := w.heldTo(process); got != want {
		w.Errorf("task and %s are held to %s, want %s", process, got, want)
	}
}

// After a restart of the machine the control groups are gone. They are made anew, with
// the limits that users had asked for, and the next runs are born into them.
func TestGroupsAfterReboot(t *testing.T) {
	needGroups(t, "memory", "pids")
	a := sh("a", "exec sleep 1000")
	a.Resources = &task.Resources{RAM: 64 << 20}
	spec := tasks(a)
	spec.Resources = &task.Resources{RAM: 256 << 20, Pids: 60}
	w := newWorld(t, spec)
	w.start()
	w.untilStarted("a")
	w.ask("/v1/resize", `{"process":"a","limits":{"ram":"32MB"}}`, 200)
	w.ask("/v1/resize", `{"limits":{"ram":"128MB","pids":50}}`, 200)
	w.reboot("another boot")
	w.start()
	w.begun(task.RunID{Process: "a", Run: 1})
	w.holdsTo("a", "128MB 50, 32MB -1")
	if e := w.ended(task.RunID{Process: "a", Run: 0}); e.State != machine.RunLost || e.OOM != nil {
		t.Errorf("%+v", e)
	}
	if pids, err := w.tree().Process("a").Procs(); err != nil || !contains(pids, w.last("a").Pid) {
		t.Errorf("in its group are %v, %v, and its pid is %d", pids, err, w.last("a").Pid)
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.noGroups()
}

// reboot leaves of a task what a restart of the machine leaves: its directory, with the
// ID of another boot.
func (w *world) reboot(boot string) {
	w.Helper()
	shimPid, supervisorPid := w.holder(w.dir.ShimLock()), w.holder(w.dir.Lock())
	pause(w, supervisorPid)
	w.kill(shimPid)
	w.kill(supervisorPid)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for _, id := range everyRun(w.dir) {
		s, err := client.ReadStatus(w.dir, id)
		if err == nil {
			err = client.KillOrphans(ctx, w.dir, w.id, []shim.Status{s})
		}
		if err != nil {
			w.Fatal(err)
		}
		s.Boot = boot
		w.write(w.dir.Status(id), string(s.Append(nil)))
	}
	w.removeGroups()
	g, _, err := sandbox.ReadGroups(w.dir)
	if err != nil {
		w.Fatal(err)
	}
	g.Place.Boot = boot
	if err := g.Write(w.dir); err != nil {
		w.Fatal(err)
	}
	rewriteBoot(w, w.dir, boot)
}
