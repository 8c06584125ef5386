//go:build linux && cgo

package runtime

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// createBusyboxRoot creates a root file system from a static busybox.
func createBusyboxRoot(f *fixture, dir string) {
	f.t.Helper()
	busybox := needs.Program(f.t, "busybox")
	f.shell("mkdir -p " + dir + "/bin " + dir + "/tmp && chmod 1777 " + dir + "/tmp && chmod 755 " + dir + " && cp " + busybox + " " + dir + "/bin/busybox && echo mine > " + dir + "/etc-mark" +
		" && for x in sh ls cat id env mount stat touch readlink grep hostname; do ln -s busybox " + dir + "/bin/$x; done")
}

const inspectRootScript = `cat /etc-mark; ls / | tr '\n' ' '; ls /dev | grep -v core | tr '\n' ' '; id -u; pwd; echo x > file && cat file; test -e /usr || echo no usr; ls -A /sys/fs/cgroup; readlink /proc/self/exe`

func TestRootFromDirectory(t *testing.T) {
	f := newFixture(t)
	root := f.dir + "/root"
	createBusyboxRoot(f, root)
	f.must(os.Mkdir(f.dir+"/vol", 0o777))
	f.must(os.WriteFile(f.dir+"/vol/a", []byte("a\n"), 0o644))
	iso := isolation(func(i *task.Isolation) {
		i.RootFS, i.PID, i.Shm = root, task.Private, task.Private
		i.Volumes = []task.Volume{{Source: f.dir + "/vol", Target: "/data/rw"}, {Source: f.dir + "/vol", Target: "/data/ro", ReadOnly: true}, {Source: f.dir + "/vol/a", Target: "/one-file"}}
	})
	f.expectOutput(iso, nobody, inspectRootScript, "mine\nbin data dev etc-mark one-file proc sys tmp fd full mqueue null ptmx pts random shm stderr stdin stdout tty urandom zero 65534\n"+
		f.dir+"/sandbox\nx\nno usr\n/bin/busybox")
	f.expectOutput(iso, nobody, "cat /one-file; touch /data/ro/x 2>&1 | grep -o Read-only; grep ' /data/rw ' /proc/mounts | grep -o ' rw,'; test -w /dev/null && test -w /dev/shm && echo w; touch /x 2>/dev/null || echo no", "a\nRead-only\n rw,\nw\nno")
}

func TestRootFromTar(t *testing.T) {
	f := newFixture(t)
	createBusyboxRoot(f, f.dir+"/made")
	f.shell("tar -C " + f.dir + "/made -cf " + f.dir + "/root.tar .")
	iso := isolation(func(i *task.Isolation) { i.RootFS, i.PID = f.dir+"/root.tar", task.Private })
	var runs []*isolatedRun
	for range 4 { // at the same time; one of them unpacks
		runs = append(runs, f.start(iso, nobody, "sh", "-c", "cat /etc-mark"))
	}
	for _, r := range runs {
		if code, out := r.wait(); code != 0 || out != "mine" {
			t.Errorf("exit %d, %s, %s", code, out, r.unstarted())
		}
	}
	f.expectOutput(iso, 0, "touch /kept; stat -c %a /tmp", "1777")
	f.expectOutput(iso, 0, "ls /kept", "/kept")
}

// Other users have no access to an unpacked tar, since it may contain set-user-id
// programs.
func TestUnpackedRootIsPrivate(t *testing.T) {
	f := newFixture(t)
	createBusyboxRoot(f, f.dir+"/made")
	f.shell("cp " + f.dir + "/made/bin/busybox " + f.dir + "/made/bin/suid && chmod 4755 " + f.dir + "/made/bin/suid && tar -C " + f.dir + "/made -cf " + f.dir + "/root.tar .")
	f.expectOutput(isolation(func(i *task.Isolation) { i.RootFS = f.dir + "/root.tar" }), nobody, "test -u /bin/suid && cat /etc-mark", "mine")
	program := f.shell("find " + f.dir + "/rootfs -name suid")
	if program == "" {
		t.Fatal("the program is not below the task directory")
	}
	look := exec.Command("/usr/bin/test", "-e", program)
	look.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	if err := look.Run(); err == nil {
		t.Errorf("a host user can reach %s", program)
	}
}

// Symbolic links in a volume's target are resolved inside the root file system.
func TestPlantedLinksStayInside(t *testing.T) {
	f := newFixture(t)
	root := f.dir + "/root"
	createBusyboxRoot(f, root)
	outside := f.dir + "/outside"
	f.must(os.Mkdir(outside, 0o777))
	f.must(os.Symlink(outside, root+"/out"))
	f.must(os.Symlink("../../../../../../../.."+outside, root+"/up"))
	f.must(os.Symlink("/proc/self/root", root+"/self"))
	f.must(os.Mkdir(f.dir+"/vol", 0o777))
	for _, target := range []string{"/out/a", "/up/b", "/self/c"} {
		iso := isolation(func(i *task.Isolation) {
			i.RootFS, i.Volumes = root, []task.Volume{{Source: f.dir + "/vol", Target: target}}
		})
		r := f.start(iso, nobody, "true")
		code, out := r.wait()
		t.Logf("%s: exit %d, %s, %s", target, code, out, r.unstarted())
		if entries, err := os.ReadDir(outside); err != nil || len(entries) != 0 {
			t.Errorf("%s: outside has %v, %v", target, entries, err)
		}
	}
	for _, path := range []string{"proc", "sys", "dev"} {
		other := f.dir + "/root-" + path
		createBusyboxRoot(f, other)
		f.must(os.Symlink(outside, other+"/"+path))
		r := f.start(isolation(func(i *task.Isolation) { i.RootFS = other }), nobody, "true")
		code, _ := r.wait()
		t.Logf("a link as /%s: exit %d, %s", path, code, r.unstarted())
		if entries, err := os.ReadDir(outside); err != nil || len(entries) != 0 {
			t.Errorf("a link as /%s: outside has %v, %v", path, entries, err)
		}
	}
}

func TestPlantedTmp(t *testing.T) {
	f := newFixture(t)
	f.must(os.Remove(f.dir + "/sandbox/.tmp"))
	f.must(os.Symlink("/etc", f.dir+"/sandbox/.tmp"))
	r := f.start(isolation(func(i *task.Isolation) { i.Tmp = task.Private }), nobody, "echo", "ran")
	code, out := r.wait()
	if code != exitSystem {
		t.Errorf("exit status = %v, want %v", code, exitSystem)
	}
	if out != "" {
		t.Errorf(`output = %q, want ""`, out)
	}
	if got, want := r.unstarted(), "without following symlinks"; !strings.Contains(got, want) {
		t.Errorf("start error = %q, want it to contain %q", got, want)
	}
}

// If the task directory is below /tmp, its mount point is created in the task's own /tmp.
func TestPlantedSandboxMountPoint(t *testing.T) {
	t.Setenv("TMPDIR", "/tmp")
	f := newFixture(t)
	outside := f.dir + "/outside"
	f.must(os.Mkdir(outside, 0o755))
	// The private /tmp covers f.dir, so the test provides another path to it.
	iso := isolation(func(i *task.Isolation) { i.Tmp = task.Private })
	f.wrapper = []string{needs.Program(t, "unshare"), "-m", "sh", "-c", `mount --bind "$0" /mnt && exec "$@"`, outside}
	f.must(os.Symlink("/mnt", f.dir+"/sandbox/.tmp/"+filepath.Base(f.dir)))
	r := f.start(iso, nobody, "true")
	if code, _ := r.wait(); code != exitSystem || !strings.Contains(r.unstarted(), "symlinks in the sandbox are not followed") {
		t.Errorf("exit %d, %s", code, r.unstarted())
	}
	if entries, err := os.ReadDir(outside); err != nil || len(entries) > 0 {
		t.Errorf("the link's target contains %v, %v; want nothing", entries, err)
	}
}

func TestSquattedShm(t *testing.T) {
	f := newFixture(t)
	f.must(os.Mkdir(container.ShmDir(f.dir), 0o700))
	f.must(os.Chown(container.ShmDir(f.dir), nobody, nobody))
	r := f.start(isolation(func(i *task.Isolation) { i.Shm = task.Private }), nobody, "echo", "ran")
	code, out := r.wait()
	if code != exitSystem {
		t.Errorf("exit status = %v, want %v", code, exitSystem)
	}
	if out != "" {
		t.Errorf(`output = %q, want ""`, out)
	}
	if got := r.unstarted(); !strings.Contains(got, "must be owned by root") {
		t.Errorf(`start error = %q, want it to contain "must be owned by root"`, got)
	}
}

func TestNotifySocketIsVisible(t *testing.T) {
	f := newFixture(t)
	path := f.dir + "/notify"
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	f.must(err)
	defer socket.Close()
	f.must(os.Chmod(path, 0o666))
	t.Setenv("NOTIFY_SOCKET", path)
	createBusyboxRoot(f, f.dir+"/root")
	for _, iso := range []task.Isolation{
		isolation(func(i *task.Isolation) { i.Tmp = task.Private }), // the socket is below /tmp
		isolation(func(i *task.Isolation) { i.RootFS = f.dir + "/root" }),
	} {
		f.expectOutput(iso, nobody, `test "$NOTIFY_SOCKET" = `+path+` && test -S $NOTIFY_SOCKET && test -w $NOTIFY_SOCKET && echo seen`, "seen")
	}
}
