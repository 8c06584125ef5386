// Package scope requests a delegated transient scope from systemd. A user's shell shares its
// cgroup with other processes, as does an executor with its Mesos agent, and on v2 a cgroup
// with processes cannot enable controllers for its children.
//
// The given processes are moved into <name>.scope, below which package sandbox/cgroup may
// create cgroups. systemd removes the scope and its children when the last process exits. Task
// scopes are named dewar-<random>.scope (see Own). The dewar-agent package has a drop-in for
// such units, so that at shutdown they stop after dewar-tasks.service has stopped their tasks.
//
// An ordinary user's scopes belong to that user's instance of systemd, which may stop at the last
// logout. CheckLogout finds that out.
//
// This is a separate package because D-Bus is large, and only programs that start tasks need
// it.
package scope

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// ErrNoSystemd means that the host does not run systemd.
var ErrNoSystemd = errors.New("systemd is not running")

// Own moves this process and the given others into a new scope for one task; see Enter. It
// waits up to 30 seconds, because a busy host may be slow and without a scope the task may
// never get its limits.
func Own(ctx context.Context, w cgroup.Weights, others ...int) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return Enter(ctx, ownPrefix+strings.ToLower(rand.Text()[:ownSuffixLen]), "Dewar task", w, others...)
}

// The name of a task's scope is ownPrefix and ownSuffixLen random characters.
const (
	ownPrefix    = "dewar-"
	ownSuffixLen = 12
)

// Enter moves this process and the given others into a new scope name.scope with Delegate=yes
// and the given weights. It waits, bounded by ctx, until systemd has moved the processes, and
// verifies the move.
//
// The error wraps ErrNoSystemd if /run/systemd/system does not exist. The name must be unused
// and consist of letters, digits and ":-_.\".
func Enter(ctx context.Context, name, description string, w cgroup.Weights, others ...int) error {
	if err := enter(ctx, name, description, w, append([]int{os.Getpid()}, others...)); err != nil {
		return fmt.Errorf("enter systemd scope: %w", err)
	}
	return nil
}

// connect connects to the system instance of systemd for root. Other users need their own
// instance, which runs after a login or with `loginctl enable-linger`.
func connect(ctx context.Context) (*dbus.Conn, error) {
	// As sd_booted(3) does.
	if _, err := os.Lstat("/run/systemd/system"); err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrNoSystemd, err)
	}
	dial := dbus.NewUserConnectionContext
	if os.Geteuid() == 0 {
		dial = dbus.NewSystemdConnectionContext // does not need a bus
	}
	conn, err := dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	return conn, nil
}

func enter(ctx context.Context, name, description string, w cgroup.Weights, pids []int) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	unitName := name + ".scope"
	done := make(chan string, 1)
	props := properties(description, pids)
	if w != (cgroup.Weights{}) {
		props = append(props, weightProperties(w)...)
	}
	if _, err := conn.StartTransientUnitContext(ctx, unitName, "fail", props, done); err != nil {
		return fmt.Errorf("start %s: %w", unitName, err)
	}
	select {
	case result := <-done:
		if result != "done" {
			return fmt.Errorf("start %s: systemd job result is %q", unitName, result)
		}
	case <-ctx.Done():
		if unit, err := UnitOf(os.Getpid()); err != nil || unit != unitName { // the processes may have been moved even though the response is late
			return fmt.Errorf("start %s: %w", unitName, ctx.Err())
		}
	}
	for _, pid := range pids {
		if err := verifyMember(unitName, pid); err != nil {
			return err
		}
	}
	return nil
}

func properties(description string, pids []int) []dbus.Property {
	var moved []uint32
	for _, pid := range pids {
		moved = append(moved, uint32(pid))
	}
	return []dbus.Property{
		dbus.PropDescription(description),
		dbus.PropPids(moved...),
		{Name: "Delegate", Value: godbus.MakeVariant(true)},
		{Name: "TasksMax", Value: godbus.MakeVariant(uint64(math.MaxUint64))},  // the cgroups in the scope have their own limits
		{Name: "CollectMode", Value: godbus.MakeVariant("inactive-or-failed")}, // systemd does not keep a failed scope
	}
}

// verifyMember checks that a process is in the unit, unless it has exited.
func verifyMember(unitName string, pid int) error {
	unit, err := UnitOf(pid)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
		return nil
	}
	if err == nil && unit != unitName {
		err = fmt.Errorf("systemd reported success, but process %d is in %q", pid, unit)
	}
	if err != nil {
		return fmt.Errorf("start %s: %w", unitName, err)
	}
	return nil
}
