package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	files "github.com/dewarhq/dewar/test/support/cache"
)

// kernelPackage depends on the newest kernel for virtual machines.
const kernelPackage = "linux-image-cloud-amd64"

// cache is the directory of kernels and disks.
type cache struct{ dir string }

func openCache() (cache, error) {
	dir, err := files.Dir("dewar-vm")
	return cache{dir}, err
}

func (c cache) once(name string, create func(path string) error) (string, error) {
	return files.Once(c.dir, name, create)
}

// kernel returns the paths of a kernel and of its modules. It downloads one only if none is
// cached.
func (c cache) kernel() (image, modules string, err error) {
	dir, err := c.newest("linux-image-*-cloud-amd64")
	if err == nil && dir == "" {
		dir, err = c.fetchKernel()
	}
	if err != nil {
		return "", "", err
	}
	if image, err = globOne(filepath.Join(dir, "boot/vmlinuz-*")); err != nil {
		return "", "", err
	}
	// Packages are built for either a merged or an unmerged /usr.
	for _, pattern := range []string{"lib/modules/*", "usr/lib/modules/*"} {
		if modules, err = globOne(filepath.Join(dir, pattern)); err == nil {
			return image, modules, nil
		}
	}
	return "", "", err
}

// newest returns the most recent entry that matches, or "".
func (c cache) newest(pattern string) (string, error) {
	found, err := filepath.Glob(filepath.Join(c.dir, pattern))
	if err != nil {
		return "", err
	}
	var newest string
	var modTime time.Time
	for _, dir := range found {
		info, err := os.Stat(dir)
		if err != nil {
			return "", err
		}
		if info.ModTime().After(modTime) {
			newest, modTime = dir, info.ModTime()
		}
	}
	return newest, nil
}

func globOne(pattern string) (string, error) {
	found, err := filepath.Glob(pattern)
	if err != nil {
		return "", err
	}
	if len(found) != 1 {
		return "", fmt.Errorf("find the kernel: %d files match %s, want 1", len(found), pattern)
	}
	return found[0], nil
}

func (c cache) fetchKernel() (string, error) {
	out, err := runCommand("", "apt-cache", "depends", kernelPackage)
	if err != nil {
		return "", err
	}
	name := firstDependency(out, "linux-image-")
	if name == "" {
		return "", fmt.Errorf("%s depends on no kernel package; run apt-get update", kernelPackage)
	}
	return c.once(name, func(path string) error { return unpack(name, path) })
}

// firstDependency returns the first package with this prefix in the output of apt-cache
// depends.
func firstDependency(output, prefix string) string {
	for line := range strings.Lines(output) {
		if _, name, ok := strings.Cut(line, "Depends: "); ok && strings.HasPrefix(name, prefix) {
			return strings.TrimSpace(name)
		}
	}
	return ""
}

// unpack downloads a package and unpacks its files without installing it.
func unpack(name, path string) (err error) {
	deb, err := os.MkdirTemp("", "dewar-vm-deb-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(deb)) }()
	if _, err := runCommand(deb, "apt-get", "-q", "-o", "APT::Sandbox::User=root", "download", name); err != nil {
		return fmt.Errorf("%w (try apt-get update)", err)
	}
	file, err := globOne(filepath.Join(deb, "*.deb"))
	if err != nil {
		return err
	}
	_, err = runCommand(deb, "dpkg-deb", "-x", file, path)
	return err
}

// runCommand runs a program and returns its standard output.
func runCommand(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("run %s: %w\n%s", strings.Join(cmd.Args, " "), err, errs.String())
	}
	return string(out), nil
}
