package cgroup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

const nobody = 65534

// An unprivileged user can use the whole package in a delegated v2 cgroup.
func TestDelegatedToUnprivilegedUser(t *testing.T) {
	needs.Root(t)
	root, ok := testHost(t).Own[UnifiedKey]
	if !ok {
		t.Skip(needs.Prefix + "a unified hierarchy")
	}
	controllers, err := readFields(root + "/cgroup.controllers")
	if err != nil {
		t.Fatal(err)
	}
	for _, controller := range defaultControllers {
		if slices.Contains(controllers, controller) {
			if err := enableController(root, controller); err != nil {
				t.Fatal(err)
			}
		}
	}
	dir := path.Join(root, "dewar-delegated-"+strconv.Itoa(os.Getpid()))
	if err := makeDir(dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if busy, err := removeOnce(dir); busy != nil || err != nil {
			t.Errorf("got %v, %v; want nil, nil", busy, err)
		}
	})
	for _, name := range []string{".", "cgroup.procs", "cgroup.threads", "cgroup.subtree_control"} {
		if err := os.Chown(path.Join(dir, name), nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
	if err := runIn(t, dir, "delegated"); err != nil {
		t.Fatal(err)
	}
}

// runIn runs a payload as the user to whom dir is delegated.
func runIn(t *testing.T, dir, what string) error {
	t.Helper()
	// The test binary is in a directory that the user cannot enter.
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, self)
	at, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, at)
	cmd := exec.Command("/proc/self/fd/3")
	cmd.ExtraFiles = []*os.File{self}
	cmd.Env = []string{payloadEnv + "=" + what}
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setsid: true, UseCgroupFD: true, CgroupFD: int(at.Fd()),
		Credential: &syscall.Credential{Uid: nobody, Gid: nobody},
	}
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	return err
}

// runDelegated runs as the unprivileged user, who has access to no other cgroup.
func runDelegated() error {
	h, err := Detect()
	if err != nil {
		return err
	}
	fmt.Printf("%+v\n", h)
	own := h.Own[UnifiedKey]
	if h.Mode != V2 || !strings.Contains(own, "dewar-delegated-") {
		return fmt.Errorf("mode %s in %q: %s", h.Mode, own, h.Reason)
	}
	loc, err := h.Locate("x")
	if err != nil {
		return err
	}
	tr := Open(loc)
	if h.Controllers["memory"].Usable {
		if err := checkForeignProcess(h, tr); err != nil {
			return err
		}
	}
	if err := tr.Create(os.Getpid()); err != nil {
		return err
	}
	again, err := Detect() // from within ctl/
	if err != nil || again.Own[UnifiedKey] != own {
		return fmt.Errorf("from ctl/ our own group is %q: %w", again.Own[UnifiedKey], err)
	}
	return checkLifecycle(h, tr)
}

// checkForeignProcess verifies that Create fails and names a foreign process in the parent
// cgroup.
func checkForeignProcess(h Host, tr *Tree) error {
	foreign := payloadCommand("quiet")
	if err := foreign.Start(); err != nil {
		return err
	}
	pid := foreign.Process.Pid
	found, err := h.ForeignProcs(os.Getpid())
	if err != nil || !slices.Equal(found, []int{pid}) {
		return fmt.Errorf("ForeignProcs = %v, %w", found, err)
	}
	var c *NotEmptyError
	if err := tr.Create(os.Getpid()); !errors.As(err, &c) || !slices.Equal(c.Pids, found) {
		return fmt.Errorf("Make with foreign process %d: %w", pid, err)
	}
	fmt.Println(c)
	if err := foreign.Process.Kill(); err != nil {
		return err
	}
	return ignoreExitError(foreign.Wait())
}

func ignoreExitError(err error) error {
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		return nil
	}
	return err
}

// checkLifecycle takes a cgroup through the whole life of a process.
func checkLifecycle(h Host, tr *Tree) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		return err
	}
	if h.Controllers["memory"].Usable {
		if unapplied, err := g.Limit(Limits{CPU: 0.5, CPUHard: 1, RAM: 64 << 20, Pids: 20}); err != nil || len(unapplied) > 0 {
			return fmt.Errorf("%v: %w", unapplied, err)
		}
	}
	dir, _ := g.Entry()
	at, err := os.Open(dir)
	if err != nil {
		return err
	}
	cmd := payloadCommand("quiet")
	cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(at.Fd())
	if err := errors.Join(cmd.Start(), at.Close()); err != nil {
		return err
	}
	u, err := g.Usage()
	fmt.Printf("%+v\n", u)
	if err != nil || u.CPU < 0 {
		return fmt.Errorf("usage: %w", err)
	}
	if err := errors.Join(tr.Task().Freeze(ctx), tr.Task().Thaw(), tr.Task().Kill(ctx), ignoreExitError(cmd.Wait())); err != nil {
		return err
	}
	// Only this process remains, and it cannot move back while controllers are enabled.
	var stillRunning *StillRunningError
	if err := tr.Remove(ctx); !errors.As(err, &stillRunning) || len(stillRunning.Procs) != 1 || stillRunning.Procs[0].Pid != os.Getpid() {
		return fmt.Errorf("remove: %w", err)
	}
	if tr.Task().Exists() || tr.Checks().Exists() {
		return errors.New("task/ or checks/ is left")
	}
	return nil
}
