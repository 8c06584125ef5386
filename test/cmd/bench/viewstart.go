package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// coldInterval is how long no process moves between cgroups before a cold start. The
// kernel's lock for such moves is then idle, and the next one to take it waits for a
// grace period of RCU. (Caches are colder, too, but also for the start without a
// cgroup.)
const coldInterval = 100 * time.Millisecond

// startInGroup measures how much longer a shim needs to start a run in a cgroup
// than without, from before the group is created until the command is executed. Both
// kinds alternate.
func startInGroup(v *viewer) (rows []Row, err error) {
	k, err := v.startShim()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, k.stop()) }()
	tree, err := v.tree()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, removeTrees(tree)) }()
	rows = newRows("ms", "cold", "warm", "without, cold", "without, warm")
	for i, variant := range []struct {
		pause time.Duration
		times int
	}{{coldInterval, 3 * v.times}, {0, 10 * v.times}} {
		for n := range variant.times + 1 {
			var ms [2]float64
			for at := range ms {
				time.Sleep(variant.pause)
				grouped := (at + n) % 2
				if ms[grouped], err = k.start(v, tree, grouped == 1); err != nil {
					return nil, err
				}
			}
			if n > 0 { // the first start meets cold caches
				rows[i].Values = append(rows[i].Values, ms[1]-ms[0])
				rows[2+i].Values = append(rows[2+i].Values, ms[0])
			}
		}
	}
	return rows, nil
}

// shimDriver is a shim for which this process acts as the supervisor.
type shimDriver struct {
	dir  task.Dir
	cmd  *exec.Cmd
	conn *client.Conn
	idle int // pid of the program that the shim runs instead of a supervisor
	runs int
}

func (v *viewer) startShim() (*shimDriver, error) {
	k := &shimDriver{dir: task.Dir(filepath.Join(v.place, "task"))}
	if err := os.MkdirAll(k.dir.Sandbox(), 0o755); err != nil {
		return nil, err
	}
	k.cmd = exec.Command(filepath.Join(v.bin, "dewar-shim"), string(k.dir), "--", "/bin/sleep", "3600")
	k.cmd.Env = protocol.TunedEnv(os.Environ())
	k.cmd.Stderr = os.Stderr
	if err := k.cmd.Start(); err != nil {
		return nil, err
	}
	var last error
	err := waitFor("the shim listens", time.Minute, func() bool {
		var g client.Greeting
		k.conn, g, last = client.Dial(k.dir)
		k.idle = g.SupervisorPid
		return last == nil && k.idle != 0
	})
	if err != nil {
		return nil, errors.Join(err, last, k.cmd.Process.Kill(), k.cmd.Wait())
	}
	return k, nil
}

// stop kills the shim first, so that it does not restart the program, and then the
// program.
func (d *shimDriver) stop() error {
	err := errors.Join(d.conn.Close(), d.cmd.Process.Kill())
	if killed := d.cmd.Wait(); d.cmd.ProcessState == nil {
		err = errors.Join(err, killed)
	}
	return errors.Join(err, unix.Kill(d.idle, unix.SIGKILL))
}

// start starts a run and returns how long that took. It returns after the run has
// ended completely.
func (d *shimDriver) start(v *viewer, tree *cgroup.Tree, grouped bool) (ms float64, err error) {
	d.runs++
	id := task.RunID{Process: "p" + strconv.Itoa(d.runs)}
	spec := protocol.Spec{
		Args: []string{"/bin/sleep", "3600"}, Env: []string{"PATH=/usr/bin:/bin", "DEWAR_TASK_ID=bench"}, Cwd: d.dir.Sandbox(),
		UID: os.Getuid(), GID: os.Getgid(), User: "us", Umask: 0o022, LogDir: id.LogDir(), Dest: "file", Mode: "standard",
	}
	start := time.Now()
	var leaf cgroup.Group
	if grouped {
		if leaf, err = v.leaf(tree, id.Process, defaultLimits); err != nil {
			return 0, err
		}
		spec.Group, spec.Joins = leaf.Entry()
	}
	if err := client.WriteSpec(d.dir, id, spec); err != nil {
		return 0, err
	}
	if err := d.conn.Do(client.Spawn(id)); err != nil {
		return 0, err
	}
	if err := d.waitForEvent(protocol.EventStarted, id); err != nil {
		return 0, err
	}
	ms = float64(time.Since(start)) / 1e6
	return ms, errors.Join(d.conn.Do(client.Kill(id)), d.waitForEvent(protocol.EventEnded, id), d.conn.Do(client.Seen(id)))
}

func (d *shimDriver) waitForEvent(kind string, id task.RunID) error {
	late := time.After(time.Minute)
	for {
		select {
		case event, ok := <-d.conn.Events():
			if !ok {
				return d.conn.Err()
			}
			if event == (client.Event{Kind: kind, RunID: id}) {
				return nil
			}
		case <-late:
			return fmt.Errorf("%s: no %s event within a minute", id, kind)
		}
	}
}
