package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	files "github.com/dewarhq/dewar/test/support/cache"
)

// debianSuite provides the kernel of every guest, and the root of those with a disk. It does not
// follow the host, because the kernel of Debian 13 has no memory and cpuset controllers for cgroup v1.
const debianSuite = "bookworm"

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
	dir, err := c.once("kernel-"+debianSuite, fetchKernel)
	if err != nil {
		return "", "", err
	}
	image, err = globOne(filepath.Join(dir, "boot/vmlinuz-*"))
	if err != nil {
		return "", "", err
	}
	modules, err = globOne(filepath.Join(dir, "lib/modules/*"))
	return image, modules, err
}

// fetchKernel unpacks kernelPackage and its dependencies into dir, without installing them.
func fetchKernel(dir string) error {
	program, err := findProgram("mmdebstrap", "mmdebstrap")
	if err != nil {
		return err
	}
	_, err = runCommand("", program, "--quiet", "--variant=extract", "--format=directory", "--include="+kernelPackage, debianSuite, dir)
	return err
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
