package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

// TestUpgradeOnlyTrustsRootAgents: any user can start a program called dewar-shim in a
// directory that looks like an agent's. An installation must upgrade only the tasks of
// real agents.
func TestUpgradeOnlyTrustsRootAgents(t *testing.T) {
	needs.Root(t)
	top := t.TempDir()
	for _, at := range []string{top, filepath.Dir(top)} {
		if err := os.Chmod(at, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	// The script finds only these programs, and nothing of the host's systemd.
	bin, shim := top+"/bin", top+"/dewar-shim"
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"grep", "readlink", "sed", "sort", "stat"} {
		if err := os.Symlink(needs.Program(t, name), bin+"/"+name); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(bin+"/dewar", []byte("#!/bin/sh\necho \"dewar $*\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	sleep, err := os.ReadFile(needs.Program(t, "sleep"))
	if err == nil {
		err = os.WriteFile(shim, sleep, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	zombie := exec.Command(shim, "0") // a shim that has just ended has no working directory
	if err := zombie.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = zombie.Wait() })
	if err := unix.Waitid(unix.P_PID, zombie.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil); err != nil {
		t.Fatal(err)
	}
	for agent, uid := range map[string]int{"real": 0, "fake": 65534} {
		dir := top + "/" + agent + "/slaves/S/frameworks/F"
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chown(top+"/"+agent+"/slaves", uid, uid); err != nil {
			t.Fatal(err)
		}
		running := exec.Command(shim, "300")
		running.Dir = dir
		running.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}}
		if err := running.Start(); err != nil { // returns when the program has been executed
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = running.Process.Kill()
			_ = running.Wait() // it was killed
		})
	}
	script := exec.Command("/bin/sh", "scripts/agent/postinst", "configure")
	script.Env = []string{"PATH=" + bin}
	script.WaitDelay = time.Minute
	out, err := script.CombinedOutput()
	output := string(out)
	if err != nil || !strings.Contains(output, "dewar --mesos-root="+top+"/real upgrade --all\n") || strings.Contains(output, top+"/fake") {
		t.Errorf("got %v: %s; want an upgrade of the real root only", err, output)
	}
}
