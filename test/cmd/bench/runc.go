package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/moby/profiles/seccomp"
	"github.com/opencontainers/runtime-spec/specs-go"

	"github.com/dewarhq/dewar/task"
)

const (
	runContainer = "one true in a container, start to exit"

	runcRow  = "runc"
	truePath = "/bin/true"
)

// measureRunContainer runs true with runc and with Dewar, in turn, with the same root file system,
// namespaces and seccomp filter. It measures nothing unless it runs as root and runc is installed.
func measureRunContainer(b *bench) ([]Row, error) {
	if _, err := exec.LookPath("runc"); err != nil || os.Geteuid() != 0 {
		fmt.Fprintln(os.Stderr, "skipped: requires root and runc")
		return nil, nil
	}
	bundle, err := b.newBundle()
	if err != nil {
		return nil, err
	}
	t := taskFile{Name: "one", Processes: []process{{Name: "p", Argv: []string{truePath}}}}
	t.Isolation = map[string]string{
		"rootfs": filepath.Join(bundle, "rootfs"), "pid": "private", "ipc": "private", "uts": "private", "network": "none",
	}
	rows := newRows("ms", runcRow, cgroupRow)
	for range b.times {
		run, err := b.newRun(t)
		if err != nil {
			return nil, err
		}
		runc := exec.Command("runc", "--root", filepath.Join(bundle, "state"), "run", "--bundle", bundle, "one")
		for i, cmd := range []*exec.Cmd{runc, run.command(isolationAuto)} {
			ms, err := timed(cmd)
			if err != nil {
				return nil, err
			}
			rows[i].Values = append(rows[i].Values, ms)
		}
	}
	return rows, nil
}

// newBundle creates an OCI bundle that runs true, with the configuration from "runc spec" and
// the seccomp filter that Dewar gives a root process by default.
func (b *bench) newBundle() (dir string, err error) {
	if dir, err = b.dir(); err != nil {
		return "", err
	}
	if err := copyWithLibraries(truePath, filepath.Join(dir, "rootfs")); err != nil {
		return "", err
	}
	if _, err := timed(exec.Command("runc", "spec", "--bundle", dir)); err != nil {
		return "", err
	}
	file := filepath.Join(dir, "config.json")
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	var spec specs.Spec
	if err := json.Unmarshal(content, &spec); err != nil {
		return "", fmt.Errorf("parse %s: %w", file, err)
	}
	spec.Process.Terminal = false
	spec.Process.Args = []string{truePath}
	spec.Linux.CgroupsPath = filepath.Base(b.tempDir) // relative to the caller's cgroups
	spec.Process.Capabilities.Bounding = task.DefaultCapabilities
	if spec.Linux.Seccomp, err = seccomp.GetDefaultProfile(&spec); err != nil {
		return "", err
	}
	if content, err = json.Marshal(spec); err != nil {
		return "", err
	}
	return dir, os.WriteFile(file, content, 0o644)
}

// copyWithLibraries copies a program and its shared libraries to the same paths below root.
func copyWithLibraries(program, root string) error {
	libraries, _ := exec.Command("ldd", program).Output() // fails for a static program
	for _, path := range append(strings.Fields(string(libraries)), program) {
		if !filepath.IsAbs(path) {
			continue
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		target := filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(target, content, 0o755); err != nil {
			return err
		}
	}
	return nil
}
