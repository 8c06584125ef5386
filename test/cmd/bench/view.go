package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// These measurements are made once with each kind of cgroups. This program is
// executed again in an environment that shows only one kind.
const (
	inAGroup = "a process started in a group with limits, more than without"
	usageOf  = "usage of 100 tasks × 3 processes, CPU"
	killFew  = "killing 1,000 processes"
	killMany = "killing 10,000 processes"
)

// viewMeasurements are the functions that make these measurements in one environment.
var viewMeasurements = map[string]func(*viewer) ([]Row, error){
	inAGroup: startInGroup,
	usageOf:  readUsage,
	killFew:  func(v *viewer) ([]Row, error) { return killAll(v, 1000) },
	killMany: func(v *viewer) ([]Row, error) { return killAll(v, 10_000) },
}

// viewer makes measurements with the cgroups that this process sees.
type viewer struct {
	host  cgroup.Host
	bin   string
	place string
	times int
	quick bool
	trees int
}

// viewResult is the result that a viewer prints to its standard output.
type viewResult struct {
	Mode   cgroup.Mode `json:"mode"`   // None: there are no cgroups, and so no rows
	Limits bool        `json:"limits"` // these cgroups can enforce limits
	Rows   []Row       `json:"rows,omitempty"`
}

// view is the command `view WORK BIN TIMES QUICK`: it makes one measurement and prints
// a Seen.
func view(args []string) (err error) {
	if len(args) != 4 || viewMeasurements[args[0]] == nil {
		return fmt.Errorf("view %q: not WORK BIN TIMES QUICK", args)
	}
	v := &viewer{bin: args[1], quick: args[3] == "true"}
	if v.times, err = strconv.Atoi(args[2]); err != nil {
		return err
	}
	if v.host, err = cgroup.Detect(); err != nil {
		return err
	}
	if v.place, err = os.MkdirTemp("", "dewar-bench-view-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(v.place)) }()
	seen := viewResult{Mode: v.host.Mode, Limits: v.limits()}
	if v.host.Mode != cgroup.None {
		if err := v.leaveOwnCgroup(); err != nil {
			return err
		}
		seen.Rows, err = viewMeasurements[args[0]](v)
	}
	return errors.Join(err, json.NewEncoder(os.Stdout).Encode(seen))
}

// limits reports whether all controllers that the measurements use are available.
func (v *viewer) limits() bool {
	for _, controller := range []string{"cpu", "memory", "pids"} {
		if !v.host.Controllers[controller].Usable {
			return false
		}
	}
	return true
}

// leaveOwnCgroup moves this process out of its cgroup if that must pass controllers
// on to its children.
func (v *viewer) leaveOwnCgroup() error {
	others, err := v.host.ForeignProcs(os.Getpid())
	if err != nil || len(others) > 0 {
		return errors.Join(err, requirePids("keep our own group from handing controllers down: processes", others))
	}
	if pids, err := v.host.ForeignProcs(); err != nil || len(pids) == 0 {
		return err
	}
	place, err := v.host.Locate("bench")
	if err != nil {
		return err
	}
	return cgroup.Open(place).Create(os.Getpid())
}

func requirePids(what string, pids []int) error {
	if len(pids) == 0 {
		return nil
	}
	return fmt.Errorf("%s %v", what, pids)
}

// tree creates the cgroups of another task.
func (v *viewer) tree() (*cgroup.Tree, error) {
	v.trees++
	place, err := v.host.Locate(v.place + strconv.Itoa(v.trees))
	if err != nil {
		return nil, err
	}
	tree := cgroup.Open(place)
	return tree, tree.Create()
}

// leaf creates the cgroup of one process, with limits if they are available.
func (v *viewer) leaf(tree *cgroup.Tree, name string, l cgroup.Limits) (cgroup.Group, error) {
	leaf := tree.Process(name)
	err := leaf.Create()
	if err == nil && v.limits() {
		_, err = leaf.Limit(l)
	}
	return leaf, err
}

// defaultLimits are the limits of a process.
var defaultLimits = cgroup.Limits{CPU: 0.5, RAM: 64 << 20, Pids: 100}

// removeTrees removes cgroups and kills everything in them.
func removeTrees(trees ...*cgroup.Tree) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var all []error
	for _, tree := range trees {
		all = append(all, tree.Task().Kill(ctx), tree.Remove(ctx))
	}
	return errors.Join(all...)
}
