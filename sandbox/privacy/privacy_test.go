package privacy

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/sandbox/acl"
	"github.com/dewarhq/dewar/test/support/needs"
)

// directory is a directory whose ACL the system's own tools read and write.
type directory struct {
	t    *testing.T
	path string
}

// newDirectory runs a script in a new directory with mode 0755.
func newDirectory(t *testing.T, script string) directory {
	needs.Program(t, "getfacl")
	d := directory{t, t.TempDir()}
	if !acl.Supported(d.path) {
		t.Skip(needs.Prefix + "ACLs")
	}
	d.run("chmod 755 . && " + script)
	return d
}

func (d directory) run(script string) string {
	d.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = d.path
	out, err := cmd.CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// want checks the result of an operation, and the ACL after it without the owner's entry.
func (d directory) want(err error, want string) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
	got := strings.Join(strings.Fields(d.run("getfacl --access --omit-header --numeric --no-effective ."))[1:], " ")
	if got != want {
		d.t.Errorf("the ACL is %s, want %s", got, want)
	}
}

func (d directory) parent(volume string) Parent {
	return Parent{Dir: d.path, Volumes: []string{volume}, Counts: func(string) bool { return true }}
}

const open = "group::r-x other::r-x"

func TestCloseAndOpen(t *testing.T) {
	for name, c := range map[string]struct{ before, closed, opened string }{
		"open": {"true", "user:11:--x group::--- mask::--x other::---", open},
		"with a reader": {
			"setfacl -m u:5:rx,g:6:x .",
			"user:5:r-x user:11:--x group::--- group:6:--x mask::r-x other::---",
			"user:5:r-x group::r-x group:6:--x mask::r-x other::r-x",
		},
		"closed":            {"chmod 700 .", "user:11:--x group::--- mask::--x other::---", "group::--- other::---"},
		"open to its group": {"chmod 750 .", "user:11:--x group::r-x mask::r-x other::---", "group::r-x other::---"},
		"closed except to the user": {
			"chmod 700 . && setfacl -m u:11:x .",
			"user:11:--x group::--- mask::--x other::---",
			"user:11:--x group::--- mask::--x other::---",
		},
		"closed by its mask": {
			"setfacl -m u:11:x . && chmod 700 .",
			"user:11:--x group::--- mask::--x other::---",
			"user:11:--x group::--- mask::--x other::---",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDirectory(t, c.before)
			d.want(d.parent("a").Close([]int{11}), c.closed)
			d.want(d.parent("a").Close([]int{11}), c.closed)
			d.want(d.parent("a").Open(), c.opened)

			d = newDirectory(t, c.before)
			d.want(CloseDir(d.path, []int{11}), c.closed)
		})
	}
}

func TestSharedParent(t *testing.T) {
	d := newDirectory(t, "mkdir a b lost+found")
	if err := d.parent("a").Close([]int{11}); !errors.As(err, new(*SharedError)) {
		t.Errorf("closing beside an unknown volume: got %v", err)
	}
	d.want(nil, open)
	d.want(d.parent("b").Close([]int{12}), "user:11:--x user:12:--x group::--- mask::--x other::---")

	d.run("mkdir c")
	d.want(d.parent("a").Close([]int{12}), "user:12:--x group::--- mask::--x other::---")
	d.want(d.parent("c").Open(), open)
	if err := d.parent("a").Close([]int{11}); !errors.As(err, new(*SharedError)) {
		t.Errorf("closing beside a volume that requires an open directory: got %v", err)
	}
	d.want(nil, open)

	d.run("rmdir b c")
	d.want(d.parent("a").Close(nil), "group::--- other::---")
}

// An undo must reach its volume even if the failed release has filled the disk.
func TestParentOnFullDisk(t *testing.T) {
	needs.Root(t)
	d := newDirectory(t, "true")
	if err := syscall.Mount("none", d.path, "tmpfs", 0, "size=64k,mode=755"); err != nil {
		t.Skip(needs.Prefix + "a tmpfs: " + err.Error())
	}
	t.Cleanup(func() { _ = syscall.Unmount(d.path, syscall.MNT_DETACH) })
	const fill = "! head -c 128k /dev/zero >filler"
	wantFull := func(err error, want string) {
		t.Helper()
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("got %v, want ENOSPC", err)
		}
		d.want(nil, want)
	}
	d.run(fill)
	wantFull(d.parent("a").Close([]int{11}), open)
	d.run("rm filler")
	d.want(d.parent("a").Close([]int{11}), "user:11:--x group::--- mask::--x other::---")
	d.run(fill)
	d.want(d.parent("a").Close([]int{11}), "user:11:--x group::--- mask::--x other::---")
	wantFull(d.parent("a").Close([]int{12}), "user:12:--x group::--- mask::--x other::---")
	d.want(d.parent("a").Open(), "user:12:--x group::r-x mask::r-x other::r-x")
	d.run("rm filler && mkdir a")
	if err := d.parent("b").Close(nil); !errors.As(err, new(*SharedError)) {
		t.Errorf("closing beside a volume that requires an open directory: got %v", err)
	}
}

// In a container, the directory may have inherited an entry for an account of the host.
func TestCloseDirWithUnmappedEntry(t *testing.T) {
	needs.Root(t)
	const variable = "DEWAR_TEST_CLOSE"
	if dir := os.Getenv(variable); dir != "" {
		if err := CloseDir(dir, []int{11}); err != nil {
			t.Fatal(err)
		}
		return
	}
	d := newDirectory(t, "setfacl -m u:5:x,u:5000:x .")
	ids := []syscall.SysProcIDMap{{Size: 100}}
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"="+filepath.Clean(d.path))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: ids, GidMappings: ids}
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Skip(needs.Prefix + "a user namespace: " + err.Error())
	}
	t.Logf("%s", out)
	d.want(err, "user:5:--x user:11:--x group::--- mask::r-x other::---")
}
