package main

import (
	"context"
	"os"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/wait"
)

// vacateOwnCgroup lets the current v2 cgroup give controllers to its children, by moving this
// process into the ctl cgroup of an imaginary task below it. Dewar's programs then create their
// tasks next to that one (see cgroup.Detect), and need no scope from systemd. It does nothing
// unless the host has only v2.
func vacateOwnCgroup() error {
	host, err := cgroup.Detect()
	if err != nil || host.Mode != cgroup.V2 {
		return err
	}
	location, err := host.Locate("newgroups")
	if err != nil {
		return err
	}
	return cgroup.Open(location).Create(os.Getpid())
}

// removeUnified removes a v2 cgroup, and fails if the command has left a process in it. Empty
// children are not leaks: a shim cannot leave its task's cgroup, so the parent's owner removes that.
func removeUnified(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
	defer cancel()
	tree := cgroup.Open(cgroup.Location{Mode: cgroup.V2, Unified: dir})
	var err error
	wait.Poll(removeTimeout, func() bool {
		err = tree.Remove(ctx)
		return err == nil
	})
	return err
}
