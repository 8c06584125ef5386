package shim_test

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// saturateCPUs keeps the CPUs busy until the test ends.
func saturateCPUs(t *testing.T) {
	t.Helper()
	for range 4 {
		cmd := exec.Command("/bin/sh", "-c", load.BusyLoop)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			cmd.Process.Kill()
			cmd.Wait()
		})
	}
}

// TestBurst starts many runs at once under CPU load, and checks the result of each.
func TestBurst(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	saturateCPUs(t)
	f := start(t, withBinary(t))
	const n = 200
	var requests []byte
	for i := range n {
		id := run("p", i)
		change := withArgs("/bin/sh", "-c", "echo "+strconv.Itoa(i)+"; exit "+strconv.Itoa(i%100))
		if i%4 == 3 {
			change = withArgs("no-such-command")
		}
		spec := f.spec(id, "")
		change(&spec)
		if i%4 == 1 {
			spec.Mode, spec.LogSize = "rotate", 1000
		}
		if err := client.WriteSpec(f.dir, id, spec); err != nil {
			t.Fatal(err)
		}
		requests = protocol.AppendFrame(requests, "spawn", id.Dir())
	}
	c := f.dialRaw()
	if _, err := c.Write(requests); err != nil {
		t.Fatal(err)
	}
	for i := range n {
		id := run("p", i)
		var s protocol.Status
		waitFor(t, "the run to end", func() bool {
			var err error
			s, err = client.ReadStatus(f.dir, id)
			return err == nil && s.State == protocol.Ended
		})
		if i%4 == 3 {
			if s.Exit != -1 || s.Error != `execute "no-such-command": no such file or directory` {
				t.Errorf("%d: got %+v, want an execution error", i, s)
			}
			continue
		}
		if out := f.log(id, "stdout"); s.Exit != i%100 || out != strconv.Itoa(i)+"\n" {
			t.Errorf("%d: got %+v, %q; want exit status %d and the index as output", i, s, out, i%100)
		}
	}
}

// TestShimKilledDuringBurst checks that no child survives the shim, wherever it is between fork and
// exec.
func TestShimKilledDuringBurst(t *testing.T) {
	needs.Time(t)
	rng := soak.NewRand(t)
	for range 10 {
		f := start(t, withBinary(t))
		var requests []byte
		for i := range 40 {
			id := run("p", i)
			if err := client.WriteSpec(f.dir, id, f.spec(id, "sleep 1000 & sleep 1000")); err != nil {
				t.Fatal(err)
			}
			requests = protocol.AppendFrame(requests, "spawn", id.Dir())
		}
		c := f.dialRaw()
		if _, err := c.Write(requests); err != nil {
			t.Fatal(err)
		}
		time.Sleep(rng.Duration(30 * time.Millisecond))
		if err := f.cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		f.cmd.Wait()
		waitFor(t, "all main processes to exit", func() bool {
			for _, p := range processes(t) {
				if p.Pid == f.hello.SupervisorPid || p.Dead() || p.Sid != p.Pid {
					continue
				}
				env, err := os.ReadFile("/proc/" + strconv.Itoa(p.Pid) + "/environ")
				if err == nil && (strings.Contains(string(env), f.mark) || strings.Contains(string(env), "DEWAR_TASK_ID="+f.id)) {
					return false
				}
			}
			return true
		})
	}
}
