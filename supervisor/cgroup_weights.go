package supervisor

import (
	"context"
	"fmt"
	"path"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// scopeTimeout limits how long the loop waits for systemd to change a scope.
const scopeTimeout = 5 * time.Second

// initWeights sets the task's weights, unless it has none. An earlier supervisor may not have set
// them. A failure does not prevent the task from running.
func (cg *taskCgroups) initWeights() {
	w := cg.weights(cg.machine.Limits(""))
	if w == (cgroup.Weights{}) {
		return
	}
	if _, err := cg.setWeights(w); err != nil {
		cg.setUnapplied("weights", []cgroup.Unapplied{{Resource: "share between tasks", Reason: err.Error()}})
	}
}

// resizeWeights applies the part of a resize that changes the task's weights. On failure, the old
// weights remain.
func (cg *taskCgroups) resizeWeights(r machine.ResizeRequested) (undo func(), err error) {
	limits := cg.machine.Limits("")
	before := cg.weights(limits)
	after := cg.weights(limits.With(r.Limits))
	if r.Process != "" || after == before {
		return func() {}, nil
	}
	undo = func() {
		if _, err := cg.setWeights(before); err != nil {
			cg.config.logf("cannot restore the weights after a failed change: %v", err)
		}
	}
	if _, err := cg.setWeights(after); err != nil {
		undo()
		return nil, err
	}
	cg.setUnapplied("weights", nil)
	return undo, nil
}

// setWeights sets the weights with which the task competes with other tasks: on dewar-<hash>
// and, if that is in a scope that Dewar created, on the scope. Any other parent belongs to Mesos
// or to the caller, and is never changed. A new scope already has its weights, so starting a
// task does not call systemd here.
func (cg *taskCgroups) setWeights(w cgroup.Weights) (unapplied []cgroup.Unapplied, err error) {
	unapplied, err = cg.tree.SetWeights(w)
	if err != nil {
		return nil, err
	}
	unit := cg.ownScope("cpu")
	hasIOWeight := func() bool { return cg.tree.ParentHasIOWeight(w.IO, cg.config.Dir.Sandbox()) }
	if unit == "" || (cg.tree.ParentHasWeights(w) && hasIOWeight()) {
		return unapplied, nil
	}
	ctx, cancel := context.WithTimeout(cg.lifetime, scopeTimeout)
	defer cancel()
	err = scope.SetWeights(ctx, unit, w)
	if err == nil && !hasIOWeight() { // this version of systemd scales the weight for BFQ
		err = scope.SetWeights(ctx, unit, cgroup.Weights{CPU: w.CPU, IO: scope.IOWeightForBFQ(w.IO)})
	}
	return unapplied, err
}

// weights returns the task's weights for the given limits.
func (cg *taskCgroups) weights(limits task.Resources) cgroup.Weights {
	return sandbox.TaskWeights(&cg.launch.Task, limits)
}

// ownScope returns the task's systemd scope if Dewar created it and it has a cgroup for the
// controller, and "" otherwise.
func (cg *taskCgroups) ownScope(controller string) string {
	if unit := path.Base(cg.tree.Parent(controller).Dir); scope.IsGenerated(unit) {
		return unit
	}
	return ""
}

// checkWeightOwner returns an error if the task's share of a controller's resource is decided by
// a cgroup that belongs to Mesos or to the caller, so that the task's own weight has no effect.
func (cg *taskCgroups) checkWeightOwner(controller string) error {
	parent := cg.tree.Parent(controller)
	if !parent.Exclusive || cg.ownScope(controller) != "" {
		return nil
	}
	return fmt.Errorf("the task's share is set by %s, which Dewar does not change", cg.describeAncestor(parent.Dir))
}
