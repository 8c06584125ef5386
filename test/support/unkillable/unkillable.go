// Package unkillable lets tests create processes that cannot be killed. It mounts a FUSE file
// system that reads requests but never replies. A process that waits for a reply is
// uninterruptible after its first signal, until the device is closed.
package unkillable

import (
	"encoding/binary"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

// fsType is a type that GNU df ignores. Other tests run df meanwhile. It would hang on this file system,
// and WaitForRequest would mistake its request for that of the test's process.
const fsType = "fuse.portal"

// FS is a mounted, unresponsive file system.
type FS struct {
	Dir    string
	device *os.File
}

// Mount mounts a file system for the duration of the test. It skips the test without /dev/fuse
// or permission to mount.
func Mount(t testing.TB) FS {
	t.Helper()
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skipf("%s/dev/fuse: %v", needs.Prefix, err)
	}
	fs := FS{t.TempDir(), os.NewFile(uintptr(fd), "/dev/fuse")}
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", fd)
	if err := unix.Mount("mute", fs.Dir, fsType, unix.MS_NOSUID|unix.MS_NODEV, options); err != nil {
		t.Skipf("%sa FUSE mount: %v", needs.Prefix, err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(fs.Dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	const initialize = 26
	opcode, id := fs.readRequest(t)
	if opcode != initialize {
		t.Fatalf("got opcode %d in the first request, want FUSE_INIT", opcode)
	}
	// The reply consists of struct fuse_out_header and struct fuse_init_out, protocol 7.31.
	reply := make([]byte, 16+64)
	binary.NativeEndian.PutUint32(reply, uint32(len(reply)))
	binary.NativeEndian.PutUint64(reply[8:], id)
	binary.NativeEndian.PutUint32(reply[16:], 7)
	binary.NativeEndian.PutUint32(reply[20:], 31)
	binary.NativeEndian.PutUint32(reply[36:], 4096) // max_write
	if _, err := fs.device.Write(reply); err != nil {
		t.Fatal(err)
	}
	return fs
}

// WaitForRequest waits for a request and does not reply to it.
func (fs FS) WaitForRequest(t testing.TB) { fs.readRequest(t) }

func (fs FS) readRequest(t testing.TB) (opcode uint32, id uint64) {
	t.Helper()
	request := make([]byte, 1<<16)
	n, err := fs.device.Read(request)
	if err != nil || n < 40 {
		t.Fatalf("read a request: %d bytes, %v", n, err)
	}
	return binary.NativeEndian.Uint32(request[4:]), binary.NativeEndian.Uint64(request[8:])
}

// Close aborts the file system, so that all waiting processes get an error.
func (fs FS) Close(t testing.TB) {
	t.Helper()
	if err := fs.device.Close(); err != nil {
		t.Error(err)
	}
}

// ServeOpen replies to requests until a process has opened and closed a file of any name. The
// file is one page long, and reading it blocks.
func (fs FS) ServeOpen(t testing.TB) {
	t.Helper()
	const lookup, getattr, open, flush = 1, 3, 14, 25
	for {
		opcode, id := fs.readRequest(t)
		reply := make([]byte, 16, 16+128)
		attr := make([]byte, 88) // struct fuse_attr
		binary.NativeEndian.PutUint64(attr[0:], 2)
		binary.NativeEndian.PutUint64(attr[8:], uint64(os.Getpagesize()))
		binary.NativeEndian.PutUint32(attr[60:], unix.S_IFREG|0o444)
		binary.NativeEndian.PutUint32(attr[64:], 1)
		switch opcode {
		case lookup: // struct fuse_entry_out
			entry := make([]byte, 40)
			binary.NativeEndian.PutUint64(entry, 2)
			reply = append(append(reply, entry...), attr...)
		case getattr: // struct fuse_attr_out
			reply = append(append(reply, make([]byte, 16)...), attr...)
		case open: // struct fuse_open_out
			reply = append(reply, make([]byte, 16)...)
		default:
			enosys := -int32(unix.ENOSYS)
			binary.NativeEndian.PutUint32(reply[4:], uint32(enosys))
		}
		binary.NativeEndian.PutUint32(reply, uint32(len(reply)))
		binary.NativeEndian.PutUint64(reply[8:], id)
		if _, err := fs.device.Write(reply); err != nil {
			t.Fatal(err)
		}
		if opcode == flush {
			return
		}
	}
}
