package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

// readUsage measures the CPU time for reading the usage of 100 tasks with 3 live
// processes each, by task and by process.
func readUsage(v *viewer) (rows []Row, err error) {
	trees, leaves, err := v.tasks(100, 3)
	defer func() { err = errors.Join(err, removeTrees(trees...)) }()
	if err != nil {
		return nil, err
	}
	var views []*taskdir.View
	for _, tree := range trees {
		views = append(views, &taskdir.View{
			Cgroups: &sandbox.Cgroups{Location: tree.Location()},
			State:   machine.State{Processes: []machine.ProcessState{{Name: "0"}, {Name: "1"}, {Name: "2"}}},
		})
	}
	parent, err := populate(leaves)
	if parent != nil {
		defer func() { err = errors.Join(err, parent.Process.Kill(), ignoreKilled(parent.Wait())) }()
	}
	if err != nil {
		return nil, err
	}
	meters := make([]usage.Meter, len(views))
	defer func() {
		for i := range meters {
			err = errors.Join(err, meters[i].Close())
		}
	}()
	rows = newRows("ms", "", "first")
	for n := range 5*v.times + 2 {
		ms, err := timeRead(meters, views)
		switch {
		case err != nil:
			return nil, err
		case n == 0:
			rows[1].Values = append(rows[1].Values, ms)
			time.Sleep(v.settleTime())
		case n > 1: // the second reading is not typical: it finds that no process waits for the CPU
			rows[0].Values = append(rows[0].Values, ms)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return rows, nil
}

// settleTime returns how long to wait until the pressure of newly started processes no
// longer matters to Meters.
func (v *viewer) settleTime() time.Duration {
	if v.quick {
		return 0
	}
	return 6 * time.Second
}

// timeRead returns the CPU time for reading all tasks once.
func timeRead(meters []usage.Meter, views []*taskdir.View) (ms float64, err error) {
	before, err := processTime()
	if err != nil {
		return 0, err
	}
	for i := range meters {
		s, err := meters[i].Read(views[i])
		if err != nil {
			return 0, err
		}
		if want := len(views[i].State.Processes); len(s.Processes) != want {
			return 0, fmt.Errorf("read %d processes of a task of %d", len(s.Processes), want)
		}
	}
	after, err := processTime()
	return float64(after-before) / 1e6, err
}

// processTime returns the CPU time of this process.
func processTime() (time.Duration, error) {
	var r unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &r); err != nil {
		return 0, err
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano()), nil
}

// tasks creates the cgroups of n tasks with this many processes each.
func (v *viewer) tasks(n, processes int) (trees []*cgroup.Tree, leaves []cgroup.Group, err error) {
	for range n {
		tree, err := v.tree()
		trees = append(trees, tree)
		if err != nil {
			return trees, nil, err
		}
		for p := range processes {
			leaf, err := v.leaf(tree, strconv.Itoa(p), defaultLimits)
			if err != nil {
				return trees, nil, err
			}
			leaves = append(leaves, leaf)
		}
	}
	return trees, leaves, nil
}

// populate starts a sleeping process in each cgroup.
func populate(groups []cgroup.Group) (parent *exec.Cmd, err error) {
	parent, pids, err := startFamily(len(groups))
	if err != nil {
		return nil, err
	}
	for i, g := range groups {
		for _, file := range joinFiles(g) {
			if err := os.WriteFile(file, []byte(pids[i]), 0); err != nil {
				return parent, err
			}
		}
	}
	return parent, nil
}
