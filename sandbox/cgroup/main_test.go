package cgroup

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// The test binary runs its own payloads, see payload_test.go.
const (
	payloadEnv = "DEWAR_TEST_PAYLOAD"
	joinEnv    = "DEWAR_TEST_JOIN" // cgroup.procs files of v1, separated by newlines
)

func TestMain(m *testing.M) {
	if what := os.Getenv(payloadEnv); what != "" {
		if err := joinV1(os.Getenv(joinEnv)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(120)
		}
		payload(strings.Fields(what))
		os.Exit(0)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(status int) {
		if err := returnToOwnCgroup(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			status = 1
		}
		os.Exit(status)
	}))
}

// joinV1 joins v1 cgroups as the exec step does.
func joinV1(files string) error {
	for file := range strings.SplitSeq(files, "\n") {
		if file == "" {
			continue
		}
		if err := writeFile(file, "0"); err != nil {
			return err
		}
	}
	return nil
}

// payloadProc is a payload that runs in a group.
type payloadProc struct {
	*exec.Cmd
	out *os.File // its output; end of file means that all processes that have it open are gone
}

// startPayload starts a payload in g, and waits for the first byte of its output.
func startPayload(t testing.TB, g Group, what string) payloadProc {
	t.Helper()
	s := spawnPayload(t, g, what)
	s.waitForOutput(t)
	return s
}

// spawnPayload does not wait for output.
func spawnPayload(t testing.TB, g Group, what string) payloadProc {
	t.Helper()
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mustClose(t, read) })
	unified, v1 := g.Entry()
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = []string{payloadEnv + "=" + what, joinEnv + "=" + strings.Join(v1, "\n"), "GOMAXPROCS=1"}
	cmd.Stdout, cmd.Stderr = write, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if unified != "" {
		dir, err := os.Open(unified)
		if err != nil {
			t.Fatal(err)
		}
		defer mustClose(t, dir)
		cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(dir.Fd())
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	mustClose(t, write)
	s := payloadProc{cmd, read}
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			cmd.Process.Kill()
			cmd.Wait()
		}
	})
	return s
}

// waitForOutput waits for one byte of output.
func (p payloadProc) waitForOutput(t testing.TB) {
	t.Helper()
	if err := p.out.SetReadDeadline(time.Now().Add(10 * time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := p.out.Read(make([]byte, 1)); err != nil {
		t.Fatalf("wait for the payload: %v", err)
	}
}

// waitKilled reaps a payload, which must have been killed.
func (p payloadProc) waitKilled(t testing.TB) {
	t.Helper()
	err := p.Wait()
	if err == nil || p.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Errorf("payload exited with %v, want SIGKILL", err)
	}
}

func mustClose(t testing.TB, f *os.File) {
	t.Helper()
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}
