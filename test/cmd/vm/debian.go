package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// mmdebstrapArgs select a minimal installation with systemd and user sessions.
var mmdebstrapArgs = []string{
	"--variant=minbase", "--include=systemd-sysv,dbus-user-session", "--dpkgopt=force-unsafe-io", "--skip=check/empty", "--quiet",
	`--customize-hook=rm "$1"/etc/dpkg/dpkg.cfg.d/99mmdebstrap`,
	debianSuite,
}

// diskSize is the size of a guest's root; the file is sparse.
const diskSize = "3G"

// ensureDebianDisk creates a disk with a new Debian at path, unless the file exists.
func (c cache) ensureDebianDisk(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	recipe := strings.Join(append(mmdebstrapArgs, diskSize), "\n")
	image, err := c.once(fmt.Sprintf("debian-%08x.img", crc32.ChecksumIEEE([]byte(recipe))), makeDebian)
	if err != nil {
		return err
	}
	_, err = runCommand("", "cp", "--sparse=always", "--reflink=auto", image, path)
	return err
}

// makeDebian creates an ext4 image with a new Debian.
func makeDebian(path string) (err error) {
	program, err := findProgram("mmdebstrap", "mmdebstrap")
	if err != nil {
		return err
	}
	mkfs, err := findProgram("mkfs.ext4", "e2fsprogs")
	if err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(filepath.Dir(path), "debian-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	root := filepath.Join(tmp, "root")
	if _, err := runCommand("", program, append(mmdebstrapArgs, root)...); err != nil {
		return err
	}
	_, err = runCommand("", mkfs, "-q", "-d", root, path, diskSize)
	return err
}
