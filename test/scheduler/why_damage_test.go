package scheduler

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/wait"
)

// damageTask calls damage with the current state of a task on the first agent.
func (f *fixture) damageTask(id string, damage func(*taskdir.View) error) {
	f.Helper()
	dirs, err := filepath.Glob(f.WorkDir(0) + "/slaves/*/frameworks/*/executors/*" + id + "/runs/*-*")
	if err != nil || len(dirs) != 1 {
		f.Fatalf("got the directories %q for task %s, %v", dirs, id, err)
	}
	v, err := taskdir.Read(task.Dir(dirs[0]))
	if err != nil {
		f.Fatal(err)
	}
	if err := damage(v); err != nil {
		f.Fatal(err)
	}
}

// corruptJournal overwrites a part of the first record.
func corruptJournal(v *taskdir.View) error {
	journal, err := os.OpenFile(v.Dir.Journal(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = journal.WriteAt([]byte("damage"), 20)
	return errors.Join(err, journal.Close())
}

// crashSupervisor kills the supervisor, unless the shim already reports a crash loop.
func crashSupervisor(v *taskdir.View) error {
	if v.Supervisor == 0 || v.CrashLoop != nil {
		return nil
	}
	if err := syscall.Kill(v.Supervisor, syscall.SIGKILL); !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return nil
}

// removeVolume moves the task's volume away, and kills the supervisor and the process. The next
// supervisor checks the volume before it restarts the process.
func removeVolume(v *taskdir.View) error {
	run := v.State.Processes[0].Last()
	if run == nil || run.Pid == 0 {
		return nil
	}
	moved := filepath.Join(string(v.Dir), "unmounted")
	if _, err := os.Stat(moved); err == nil {
		return nil
	}
	volume, err := filepath.EvalSymlinks(sandbox.VolumePath(v.Dir, v.Launch.Task.Storage[0]))
	if err != nil {
		return err
	}
	if err := os.Rename(volume, moved); err != nil {
		return err
	}
	return errors.Join(crashSupervisor(v), syscall.Kill(run.Pid, syscall.SIGKILL))
}

// orphanTask kills the shim and the supervisor once the process has created the file "forked".
// It deactivates the agent first, because job why inspects a failed task only until its
// replacement starts.
func (c cliUser) orphanTask(v *taskdir.View) error {
	if os.Remove(v.Dir.Sandbox()+"/forked") == nil {
		c.Cleanup(func() { c.Log(c.output("kill", "--now", string(v.Dir))) })
		agent := c.queryMaster("GET_AGENTS").GetAgents.Agents[0].AgentInfo.ID.Value
		c.callOperatorAPI(fmt.Sprintf(`{"type": "DEACTIVATE_AGENT", "deactivate_agent": {"agent_id": {"value": %q}}}`, agent))
		wait.KillTogether(c.T, v.Shim, v.Supervisor)
	}
	return nil
}

// fillDisk fills the file system of a task, which must come from mountDisk.
func fillDisk(v *taskdir.View) error {
	space, err := disk.ReadSpace(string(v.Dir))
	if err != nil {
		return err
	}
	err = os.WriteFile(filepath.Dir(string(v.Dir))+"/filler", make([]byte, space.Total), 0o600)
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// mountDisk returns the root of a new tmpfs.
func mountDisk(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	if err := syscall.Mount("small", dir, "tmpfs", 0, "mode=755,size="+size); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// expiredCertificate returns a certificate in PEM format.
func expiredCertificate(t *testing.T) []byte {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{NotAfter: time.Now().Add(-time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
