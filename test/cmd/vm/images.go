package main

import (
	"fmt"
	"os"
	"os/exec"
)

// image is a file system image that is created once. Guests write to a snapshot of it.
type image struct {
	disk
	modules []string
	size    int64
	program string
	args    []string
	pkg     string // the package that contains the program
}

// quotaImages support project quotas (mount option prjquota). 300 MB is the minimum size of
// mkfs.xfs; the files are sparse.
var quotaImages = []image{
	{disk{"ext4", "/vm/ext4"}, []string{"ext4", "crc32c_generic", "quota_v2"}, 128 << 20,
		"mkfs.ext4", []string{"-q", "-F", "-O", "quota,project", "-E", "quotatype=prjquota,lazy_itable_init=1,root_owner=0:0"}, "e2fsprogs"},
	{disk{"xfs", "/vm/xfs"}, []string{"xfs", "crc32c_generic"}, 300 << 20, "mkfs.xfs", []string{"-q", "-f"}, "xfsprogs"},
}

// create creates the image file at path.
func (i image) create(path string) error {
	program, err := findProgram(i.program, i.pkg)
	if err != nil {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := f.Truncate(i.size); err != nil {
		return fmt.Errorf("create an image of %d bytes: %w", i.size, err)
	}
	if err := f.Close(); err != nil {
		return err
	}
	_, err = runCommand("", program, append(i.args, path)...)
	return err
}

// findProgram returns the path of a program, or an error that names its package.
func findProgram(name, pkg string) (string, error) {
	for _, dir := range []string{"", "/usr/sbin/", "/sbin/", "/usr/libexec/", "/usr/lib/qemu/"} {
		if path, err := exec.LookPath(dir + name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed: apt-get install --no-install-recommends %s", name, pkg)
}
