package mesostest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/containerd/cgroups/v3"

	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const mountPoint = "/sys/fs/cgroup/"

// OwnCgroup returns the cgroup of the test. It skips t unless root can limit children there.
func OwnCgroup(t testing.TB) cgroupmgr.Group {
	t.Helper()
	needs.Root(t)
	own, err := cgroupmgr.Own()
	if err != nil {
		t.Fatal(err)
	}
	if own.IsZero() {
		t.Skip(needs.ReasonKernel + "a writable cgroup with controllers")
	}
	return own
}

// NewAgentCgroup returns a new cgroup for an agent's containers, in the hierarchies of own. On
// cgroup v2 it moves this process until t ends, so t must not be parallel there.
func NewAgentCgroup(t testing.TB, own cgroupmgr.Group) cgroupmgr.Group {
	t.Helper()
	root := own.Child("dewar-agent-test-" + rand.Text())
	containers := root.Child("containers")
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.DefaultTimeout)
		defer cancel()
		if err := errors.Join(containers.Kill(ctx), containers.Remove(ctx), root.RemoveRoot(ctx)); err != nil {
			t.Error(err)
		}
	})
	if err := errors.Join(root.CreateRoot(), containers.Create(cgroupmgr.Limits{})); err != nil {
		t.Fatal(err)
	}
	return containers
}

// thaw moves a process to the test's own cgroup of the v1 freezer, if the host has one. There, SIGKILL
// does not take effect while a process is frozen, for example because its task is paused.
func thaw(pid int) {
	own, _, err := cgroups.ParseCgroupFileUnified("/proc/self/cgroup")
	if err != nil || own["freezer"] == "" {
		return
	}
	file := filepath.Join(mountPoint, "freezer", own["freezer"], "cgroup.procs")
	_ = os.WriteFile(file, []byte(strconv.Itoa(pid)), 0) // it has exited, or the caller finds it again
}

// isolationFlags returns the flags that give a real agent the isolation of c.
func isolationFlags(c agent.Config) ([]string, error) {
	if !c.Isolators {
		return []string{"--launcher=posix", "--isolation=posix/cpu,posix/mem,filesystem/posix"}, nil
	}
	flags := []string{"--launcher=linux", "--isolation=cgroups/cpu,cgroups/mem,filesystem/linux,namespaces/pid", "--cgroups_enable_cfs"}
	if c.LeafCgroups {
		return append(flags, "--agent_subsystems=cpu,memory", "--cgroups_root="+strings.TrimPrefix(c.Cgroup.Unified, mountPoint)), nil
	}
	root := strings.TrimPrefix(c.Cgroup.V1["memory"], mountPoint+"memory/")
	for _, dir := range c.Cgroup.V1 {
		if _, path, _ := strings.Cut(strings.TrimPrefix(dir, mountPoint), "/"); path != root {
			return nil, fmt.Errorf("cgroups %s and %s differ, but Mesos requires one path; use test/cmd/newgroups", path, root)
		}
	}
	return append(flags, "--cgroups_limit_swap", "--cgroups_root="+root), nil
}
