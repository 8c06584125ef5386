package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// No test runs Nomad. This script stands in for it, and records how it was started.
const nomadStub = `#!/bin/sh
[ "$1" = agent ] || exit 1
{ readlink /proc/self/ns/mnt /proc/self/ns/net; cat "$3"; env; } >"$0.started"
`

// runStub runs the stub as a contestant, after change has modified the command. It returns the
// command's output and what the stub has recorded.
func runStub(t *testing.T, change func(*syscall.SysProcAttr)) (output, recorded string) {
	t.Helper()
	needs.Root(t)
	c := contestant{Nomad: filepath.Join(t.TempDir(), "stub"), Dir: t.TempDir(), Quick: true}
	if err := os.WriteFile(c.Nomad, []byte(nomadStub), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd, err := c.command("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	change(cmd.SysProcAttr)
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Fatalf("the run succeeded without Nomad: %s", out)
	}
	started, _ := os.ReadFile(c.Nomad + ".started") // missing if the stub did not run
	return string(out), string(started)
}

func TestNomadStartsInNamespaces(t *testing.T) {
	t.Setenv("NOMAD_TOKEN", "secret")
	output, recorded := runStub(t, func(*syscall.SysProcAttr) {})
	if err := checkNomadConfig(recorded); err != nil {
		t.Fatalf("%v; output: %s", err, output)
	}
	for _, kind := range []string{"mnt", "net"} {
		own, err := os.Readlink("/proc/self/ns/" + kind)
		if err != nil || !strings.Contains(recorded, kind+":[") || strings.Contains(recorded, own) {
			t.Errorf("want a new %s namespace (error: %v), got:\n%s", kind, err, recorded)
		}
	}
	if strings.Contains(recorded, "NOMAD_TOKEN") {
		t.Error("the user's environment was passed on")
	}
}

func TestNomadRequiresNamespaces(t *testing.T) {
	for kind, omit := range map[string]func(*syscall.SysProcAttr){
		"mnt": func(a *syscall.SysProcAttr) { a.Unshareflags = 0 },
		"net": func(a *syscall.SysProcAttr) { a.Cloneflags &^= syscall.CLONE_NEWNET },
		"pid": func(a *syscall.SysProcAttr) { a.Cloneflags &^= syscall.CLONE_NEWPID },
	} {
		output, recorded := runStub(t, omit)
		if want := "requires a new " + kind + " namespace"; recorded != "" || !strings.Contains(output, want) {
			t.Errorf("without a %s namespace: started = %t, output = %q, want %q", kind, recorded != "", output, want)
		}
	}
}

func TestOnlyLoopback(t *testing.T) {
	lo := net.Interface{Name: "lo", Flags: net.FlagLoopback}
	if err := checkOnlyLoopback([]net.Interface{lo}); err != nil {
		t.Error(err)
	}
	if checkOnlyLoopback([]net.Interface{lo, {Name: "eth0"}}) == nil {
		t.Error("eth0 was accepted")
	}
}

func TestNomadConfigIsChecked(t *testing.T) {
	for _, edit := range [][2]string{
		{"disable_update_check = true", "disable_update_check = false"},
		{"disable_update_check", "# disable_update_check"},
		{"env_gce,", ""},
	} {
		if checkNomadConfig(strings.Replace(nomadConfig, edit[0], edit[1], 1)) == nil {
			t.Errorf("a configuration with %q instead of %q was accepted", edit[1], edit[0])
		}
	}
}

func TestOtherNomadIsRejected(t *testing.T) {
	name := fmt.Sprint("stub", os.Getpid())
	root := t.TempDir()
	if err := checkNoNomad(root, name); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), name)
	if err := os.Symlink(needs.Program(t, "sh"), link); err != nil {
		t.Fatal(err)
	}
	other := exec.CommandContext(t.Context(), link, "-c", "echo; read line")
	_, inErr := other.StdinPipe()
	stdout, outErr := other.StdoutPipe()
	if err := errors.Join(inErr, outErr, other.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = other.Wait() }) // it is killed
	if _, err := stdout.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := checkNoNomad(root, name); err == nil || !strings.Contains(err.Error(), fmt.Sprint("PID ", other.Process.Pid)) {
		t.Errorf("checkNoNomad = %v, want an error with the PID", err)
	}
}

func TestNomadCgroups(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"cpuset/nomad/share", "freezer/nomad/task", "freezer/other", "nomad.slice/share.slice"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if checkNoNomad(root) == nil {
		t.Error("the cgroups of another Nomad were accepted")
	}
	if err := removeNomadCgroups(root); err != nil {
		t.Fatal(err)
	}
	left, _ := filepath.Glob(root + "/*/*")
	if want := []string{root + "/freezer/other"}; !slices.Equal(left, want) || checkNoNomad(root) != nil {
		t.Errorf("%q are left, want %q", left, want)
	}
}

// TestWorkload runs a small version of the work on dewar local.
func TestWorkload(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	b := newTestBench(t, programs.Dir(t))
	values, err := b.runContestant(contestant{Bin: b.bin})
	if err != nil {
		t.Fatal(err)
	}
	for i, m := range clusterMetrics {
		if values[i] <= 0 && i != idleCPU && !m.mesosOnly {
			t.Errorf("%s = %v %s", m.name, values[i], m.unit)
		}
	}
}
