package cgroup

import (
	"context"
	"errors"
	"path"
	"strings"
	"time"
)

// unthrottleDelay is how long killed processes may take to exit before I/O limits are lifted.
const unthrottleDelay = time.Second

// UnthrottleDuring calls wait, which waits for killed processes of the cgroup. A process that
// waits for its own I/O, as in fsync, cannot exit until the kernel has completed that I/O at the
// limited rate. So if wait is slow, the I/O limits of the cgroup and of the task are lifted until
// it returns.
func (g Group) UnthrottleDuring(wait func() error) error {
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan error)
	go func() { result <- g.unthrottleUntil(ctx) }()
	err := wait()
	cancel()
	if unthrottleErr := <-result; err == nil {
		err = unthrottleErr
	}
	return err
}

// unthrottleUntil lifts the limits repeatedly, because a resize or another kill may set them
// again. In the end it restores those that are still lifted.
func (g Group) unthrottleUntil(ctx context.Context) error {
	ticker := time.NewTicker(unthrottleDelay)
	defer ticker.Stop()
	lifted := map[string]string{} // the former contents, by file
	var errs []error
	for ctx.Err() == nil {
		select {
		case <-ticker.C:
			errs = append(errs, g.liftThrottles(lifted))
		case <-ctx.Done():
		}
	}
	for file, limits := range lifted {
		errs = append(errs, ignoreRemoved(restoreThrottle(file, limits)))
	}
	return errors.Join(errs...)
}

// liftThrottles removes the rate limits that can delay the cgroup's processes, and saves them in
// lifted.
func (g Group) liftThrottles(lifted map[string]string) error {
	hierarchy, names, remove := g.tree.location.Unified, []string{"io.max"}, clearIOMax
	if dir := g.tree.location.V1["blkio"]; dir != "" {
		hierarchy, names, remove = dir, []string{readThrottleV1, writeThrottleV1}, clearThrottleV1
	}
	if hierarchy == "" {
		return nil
	}
	lift := func(dir string) error {
		for _, name := range names {
			file := path.Join(dir, name)
			limits, err := readFile(file)
			if err == nil && limits != "" {
				lifted[file] = limits
				err = remove(file)
			}
			if ignoreRemoved(err) != nil {
				return err
			}
		}
		return nil
	}
	err := walk(path.Join(hierarchy, g.path), lift)
	if err == nil && g.isLeaf() {
		err = lift(path.Join(hierarchy, path.Dir(g.path)))
	}
	return err
}

// restoreThrottle writes limits to a file, unless it has new ones.
func restoreThrottle(file, limits string) error {
	current, err := readFile(file)
	if err != nil || current != "" {
		return err
	}
	for line := range strings.Lines(limits) {
		if err := writeFile(file, line); err != nil {
			return err
		}
	}
	return nil
}
