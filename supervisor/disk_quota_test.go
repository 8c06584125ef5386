package supervisor

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// newQuotaFixture returns a task on a file system with project quotas.
func newQuotaFixture(t *testing.T, kind, user string, limit task.Size, cmdline string) *fixture {
	t.Helper()
	dir := needs.ProjectQuota(t, kind)
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	spec := taskOf(shellProcess("a", cmdline))
	spec.User, spec.Resources = user, &task.Resources{Disk: limit}
	spec.Processes[0].MaxFailures = 1
	f := newFixtureIn(t, dir, spec)
	f.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	return f
}

// eachQuota runs a test for each file system that has project quotas.
func eachQuota(t *testing.T, test func(t *testing.T, kind string)) {
	for _, kind := range []string{"ext4", "xfs"} {
		t.Run(kind, func(t *testing.T) { test(t, kind) })
	}
}

// waitForDiskUsage waits until the task's "disk" file has a quota, or has none, and returns its
// content.
func (f *fixture) waitForDiskUsage(quota bool) sandbox.DiskUsage {
	f.Helper()
	var u sandbox.DiskUsage
	f.waitFor("the disk usage file has the expected content", func() bool {
		var found bool
		var err error
		u, found, err = sandbox.ReadDiskUsage(f.dir)
		return err == nil && found && (u.Quota != nil) == quota && u.Finished.Unix() > 0
	})
	return u
}

func (f *fixture) isOverDisk() bool {
	return slices.ContainsFunc(f.entries(), func(e machine.Entry) bool { _, ok := e.Record.(machine.DiskExceeded); return ok })
}

// exceedQuotaScript tries to write three times a 1 MB limit and reports that it failed. It
// writes more once a file named "go" exists. (On XFS, new files cannot be created at that
// point.)
const exceedQuotaScript = `: > trying
head -c 3000000 /dev/zero > big && exit 3
rm trying
while [ ! -e go ]; do sleep 0.01; done
head -c 2000000 /dev/zero > more`

func (f *fixture) waitWriteRejected() {
	f.Helper()
	f.waitFor("the write is rejected", func() bool { return fileExists(f.sandbox("big")) && !fileExists(f.sandbox("trying")) })
}

// Writes beyond the limit fail and the task keeps running. A changed limit applies immediately,
// both limits survive a supervisor restart, and the quota is released at the end.
func TestQuotaRejectsWrites(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	eachQuota(t, func(t *testing.T, kind string) {
		f := newQuotaFixture(t, kind, "nobody", 1<<20, exceedQuotaScript)
		f.start()
		f.waitWriteRejected()
		u := f.waitForDiskUsage(true)
		if u.Bytes > 1<<20 || u.Bytes < 900_000 || u.Limit != 1<<20 {
			t.Errorf("got %+v, want usage just below the 1 MB limit", u)
		}
		if output := f.request("/v1/resize", `{"limits":{"disk":"512KB"}}`, http.StatusConflict); !strings.Contains(output, "already uses") {
			t.Errorf("resize below usage: got %q, want the current usage", output)
		}
		f.kill(f.lockHolder(f.dir.Lock()))
		f.request("/v1/resize", `{"limits":{"disk":"8MB"}}`, http.StatusOK)
		if now := f.waitForDiskUsage(true); *now.Quota != *u.Quota || now.Limit != 8<<20 {
			t.Errorf("after the limit changed: %+v %+v, before: %+v", now, now.Quota, u.Quota)
		}
		f.write(f.sandbox("go"), "")
		if s := f.waitFinished(); s.State != machine.Success || f.isOverDisk() {
			t.Errorf("got %s: %s; want SUCCESS within the disk limit", s.State, s.Reason)
		}
		f.waitQuotaReleased(f.id, *u.Quota)
	})
}

// waitQuotaReleased waits until a task's quota has no limit, which makes it reusable once the
// task is removed.
func (f *fixture) waitQuotaReleased(task string, q disk.Quota) {
	f.Helper()
	f.waitForDiskUsage(false)
	if err := os.RemoveAll(f.dir.Sandbox()); err != nil {
		f.Fatal(err)
	}
	f.waitFor("the quota is released", func() bool { // xfs removes files in the background
		again, err := disk.ChooseProject(string(f.dir), task)
		return err == nil && again == q
	})
}

// On ext4, root can exceed the quota, so the watcher fails the task.
func TestQuotaForRoot(t *testing.T) {
	needs.FullCheck(t)
	needs.Repeat(t, needs.InV2Guest)
	t.Run("ext4", func(t *testing.T) {
		f := newQuotaFixture(t, "ext4", "", 1<<20, `head -c 3000000 /dev/zero > big; exec sleep 1000`)
		f.start()
		u := f.waitForDiskUsage(true)
		if s := f.waitFinished(); s.State != machine.Failed || !strings.Contains(s.Reason, "1MB") {
			t.Errorf("got %s: %s; want FAILED because of the disk limit", s.State, s.Reason)
		}
		f.waitQuotaReleased(f.id, *u.Quota)
	})
	t.Run("xfs", func(t *testing.T) {
		f := newQuotaFixture(t, "xfs", "", 1<<20, exceedQuotaScript)
		f.start()
		f.waitWriteRejected()
		f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
		if f.waitFinished(); f.isOverDisk() {
			t.Error("the task was stopped for exceeding its disk limit")
		}
	})
}

// If the task's quota is exhausted, a run that cannot create its logs fails with that reason:
// the disk is not full, and waiting would not help. On ext4, root creates the logs and is not
// limited.
func TestExhaustedQuotaIsNotFullDisk(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	f := newQuotaFixture(t, "xfs", "nobody", 4<<20, `head -c 8000000 /dev/zero > big; exit 7`)
	f.editLaunch(func(l *task.Launch) { l.Task.Processes[0].MaxFailures = 2 })
	f.start()
	s := f.waitFinished()
	if s.State != machine.Failed {
		t.Fatalf("got %s: %s; want FAILED", s.State, s.Reason)
	}
	last := s.Processes[0].Last()
	if last.Exit != nil {
		t.Errorf("last run: exit status = %d, want none", *last.Exit)
	}
	if want := "no space left on device; disk limit reached: the sandbox uses "; !strings.Contains(last.Reason, want) {
		t.Errorf("last run: Reason = %q, want it to contain %q", last.Reason, want)
	}
	if !strings.Contains(last.Reason, "(limit 4MB)") {
		t.Errorf(`last run: Reason = %q, want it to contain "(limit 4MB)"`, last.Reason)
	}
}

// A task that only requests a warning is not stopped.
func TestQuotaWarns(t *testing.T) {
	needs.FullCheck(t)
	needs.Repeat(t, needs.InV2Guest)
	eachQuota(t, func(t *testing.T, kind string) {
		f := newQuotaFixture(t, kind, "nobody", 1<<20, `head -c 3000000 /dev/zero > big || exit 3; while [ ! -e go ]; do sleep 0.01; done`)
		f.editLaunch(func(l *task.Launch) { l.Task.DiskAction = task.DiskWarn })
		f.start()
		f.waitFor("the disk limit is exceeded", f.isOverDisk)
		f.waitForDiskUsage(false)
		f.write(f.sandbox("go"), "")
		if s := f.waitFinished(); s.State != machine.Success {
			t.Errorf("got %s: %s; want SUCCESS", s.State, s.Reason)
		}
	})
}

// If the kernel rejects a quota, the task fails before it starts.
func TestQuotaDenied(t *testing.T) {
	needs.FullCheck(t)
	needs.Repeat(t, needs.InV2Guest)
	eachQuota(t, func(t *testing.T, kind string) {
		f := newQuotaFixture(t, kind, "nobody", 100, `: > up`)
		f.start()
		if s := f.waitFinished(); s.State != machine.Failed || !strings.Contains(s.Reason, "100 bytes") || !strings.Contains(s.Reason, "/vm/"+kind) {
			t.Errorf("got %s: %s; want FAILED because of the disk limit", s.State, s.Reason)
		}
		if fileExists(f.sandbox("up")) {
			t.Error("the process was started anyway")
		}
	})
}

// If a supervisor saved a quota but crashed before setting it, in this boot or an earlier one,
// the next one sets it. Any quota left by the last supervisor is released when the task is
// removed.
func TestQuotaIsResumed(t *testing.T) {
	needs.FullCheck(t)
	needs.Repeat(t, needs.InV2Guest)
	eachQuota(t, func(t *testing.T, kind string) {
		f := newQuotaFixture(t, kind, "nobody", 1<<20, exceedQuotaScript)
		q, err := disk.ChooseProject(string(f.dir), "another task")
		if err != nil {
			t.Fatal(err)
		}
		recorded := sandbox.DiskUsage{Limit: 1 << 20, Quota: &q}
		if err := recorded.Write(f.dir); err != nil {
			t.Fatal(err)
		}
		f.start()
		f.waitWriteRejected()
		if u := f.waitForDiskUsage(true); *u.Quota != q {
			t.Errorf("%+v %+v, recorded: %+v", u, u.Quota, q)
		}
		f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
		f.waitFinished()
		if err := disk.Limit(context.Background(), f.dir.Sandbox(), q, 1<<20); err != nil {
			t.Fatal(err)
		}
		if err := recorded.Write(f.dir); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := sandbox.ReleaseDisk(f.dir); err != nil {
				t.Fatal(err)
			}
		}
		f.waitQuotaReleased("another task", q)
	})
}

// The container's stdout is outside the sandbox, and so outside its quota.
func TestQuotaWithConsole(t *testing.T) {
	needs.FullCheck(t)
	needs.Repeat(t, needs.InV2Guest)
	f := newQuotaFixture(t, "xfs", "nobody", 1<<20, "exec sleep 1000")
	f.editLaunch(func(l *task.Launch) { l.Task.Processes[0].Logger.Destination = task.ToBoth })
	f.fillContainerStdout()
	f.start()
	if s := f.waitFinished(); s.State != machine.Failed || !f.isOverDisk() {
		t.Errorf("got %s: %s; want FAILED over the disk limit", s.State, s.Reason)
	}
}

// A service whose logs have filled its quota can write again, also while a program keeps its log open.
func TestQuotaWithTrimmedLogs(t *testing.T) {
	needs.FullCheck(t)
	needs.Repeat(t, needs.InV2Guest)
	eachQuota(t, func(t *testing.T, kind string) {
		f := newQuotaFixture(t, kind, "nobody", 8<<20, `head -c 10000000 /dev/zero
until grep -qs discarded .logs/a/0/stdout.* && head -c 500000 /dev/zero > data; do sleep 1; done
until echo next && test -s .logs/a/0/stdout; do sleep 0.1; done
exec 3<.logs/a/0/stdout
yes | head -c 6500000
until test $(stat -c %h - <&3) = 0 && head -c 4000000 /dev/zero > data; do sleep 1; done`)
		f.editLaunch(func(l *task.Launch) { l.Service = true })
		f.start()
		if s := f.waitFinished(); s.State != machine.Success {
			t.Errorf("got %s: %s; want SUCCESS", s.State, s.Reason)
		}
	})
}
