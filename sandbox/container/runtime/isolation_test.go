//go:build linux && cgo

package runtime

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

func TestPidNamespace(t *testing.T) {
	f := newFixture(t)
	private := isolation(func(i *task.Isolation) { i.PID = task.Private })
	f.expectOutput(private, nobody, "ls -d /proc/[0-9]* > list; wc -l < list; cut -c1 /proc/1/comm; readlink /proc/self/fd/0", "2\n4\n/dev/null")
	f.expectOutput(isolation(nil), nobody, "test $(ls -d /proc/[0-9]* 2>/dev/null | wc -l) -gt 5 && echo many", "many")
}

func TestOrphansAreReaped(t *testing.T) {
	f := newFixture(t)
	private := isolation(func(i *task.Isolation) { i.PID = task.Private })
	f.expectOutput(private, nobody, `
		for i in 1 2 3 4 5 6 7 8 9 10; do (true & ) ; (setsid true & ); done
		n=0; while grep -qs '^State:.Z' /proc/[0-9]*/status; do n=$((n+1)); test $n -lt 1000 || { echo zombies; exit 1; }; sleep 0.01; done
		echo none`, "none")
}

func TestOwnEnvironmentAndDescriptors(t *testing.T) {
	f := newFixture(t)
	for _, pid := range []task.Scope{task.Host, task.Private} {
		iso := isolation(func(i *task.Isolation) { i.PID = pid })
		f.expectOutput(iso, nobody, "env | grep -v -e ^NOTIFY -e ^PWD -e ^HOME -e ^PATH -e ^_= -e ^OLDPWD -e ^SHLVL; ls /proc/self/fd | tr '\\n' ' '; umask; echo again >> /dev/stdout; id -u; id -g; id -G; pwd",
			"WHO=the command\n0 1 2 3 0027\nagain\n65534\n65534\n65534\n"+f.dir+"/sandbox")
	}
}

// A secret in memory is open in the command, and readable for its user alone.
func TestSecretFiles(t *testing.T) {
	f := newFixture(t)
	fd, err := unix.MemfdCreate("secret", unix.MFD_CLOEXEC)
	f.must(err)
	f.secret = os.NewFile(uintptr(fd), "secret")
	defer f.secret.Close()
	f.must(f.secret.Chmod(0o400))
	_, err = f.secret.WriteString("open sesame")
	f.must(err)
	for _, pid := range []task.Scope{task.Host, task.Private} {
		iso := isolation(func(i *task.Isolation) { i.PID = pid })
		f.expectOutput(iso, nobody, `cat "$SECRET_FILE"; echo; stat -Lc "%a %u" "$SECRET_FILE"; ls /proc/self/fd | wc -l`, "open sesame\n400 65534\n5")
	}
}

func TestPrivateTmpAndShm(t *testing.T) {
	f := newFixture(t)
	iso := isolation(func(i *task.Isolation) { i.Tmp, i.Shm = task.Private, task.Private })
	first := f.start(iso, nobody, "sh", "-c", "echo a > /tmp/file; echo b > /dev/shm/file; echo written; while test -e /tmp/file; do sleep 0.01; done")
	first.waitForOutput("written")
	f.expectOutput(iso, nobody, "cat /tmp/file /dev/shm/file; rm /tmp/file; stat -f -c %T /dev/shm", "a\nb\ntmpfs")
	if code, out := first.wait(); code != 0 {
		t.Errorf("exit %d, %s", code, out)
	}
	for _, path := range []string{"/tmp/file", "/dev/shm/file"} {
		if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s exists on the host: %v", path, err)
		}
	}
	f.must(container.Clear(f.dir))
	if _, err := os.Stat(container.ShmDir(f.dir)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("after Clear: %v", err)
	}
}

func TestNamespacesAreSharedByTask(t *testing.T) {
	f := newFixture(t)
	iso := isolation(func(i *task.Isolation) {
		i.IPC, i.UTS, i.Network, i.Hostname = task.Private, task.Private, task.NetworkNone, "inside"
	})
	marker := "14142.1" + strconv.Itoa(os.Getpid())
	const show = "readlink /proc/self/ns/ipc /proc/self/ns/uts /proc/self/ns/net; hostname; cat /proc/net/dev | grep -c :"
	first := f.start(iso, nobody, "sh", "-c", show+"; echo ready; exec sleep "+marker)
	first.waitForOutput("ready")
	want, _, _ := strings.Cut(first.output(), "\nready")
	if !strings.HasSuffix(want, "\ninside\n1") {
		t.Errorf("the first run sees %s", want)
	}
	second := f.start(iso, nobody, "sh", "-c", show+"; echo ready; exec sleep "+marker)
	second.waitForOutput("ready")
	// The first run may end: the second keeps the namespaces.
	f.must(first.cmd.Process.Kill())
	first.wait()
	f.expectOutput(iso, nobody, show, want)
	f.must(second.cmd.Process.Kill())
	second.wait()
	waitForNoProcess(t, marker)
	iso.Hostname = "another" // takes effect when new namespaces are created; those of a run that is just ending can still be joined
	for end := time.Now().Add(20 * time.Second); ; {
		_, out := f.start(iso, nobody, "hostname").wait()
		if out == "another" {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("hostname after all runs have exited: %q", out)
		}
	}
	if own := f.shell("readlink /proc/self/ns/net"); strings.Contains(want, own) {
		t.Errorf("the run is in the host's network namespace")
	}
}

func TestReadOnlyAndHidden(t *testing.T) {
	f := newFixture(t)
	f.must(os.MkdirAll(f.dir+"/data/below", 0o777))
	f.must(os.WriteFile(f.dir+"/data/secret", []byte("s"), 0o644))
	f.shell("mount -t tmpfs x " + f.dir + "/data/below")
	defer f.shell("umount " + f.dir + "/data/below")
	iso := isolation(func(i *task.Isolation) {
		i.ReadOnly, i.Hidden = []string{f.dir + "/data", "/proc/uptime"}, []string{f.dir + "/data/secret", "/etc/ssl"}
	})
	f.expectOutput(iso, 0, "cd "+f.dir+`/data; for f in x below/x; do touch $f 2>&1 | grep -o Read-only; done
		cat secret; ls -A /etc/ssl; echo 1 2>/dev/null > /proc/sys/kernel/core_uses_pid || echo shut; id -u`,
		"Read-only\nRead-only\nshut\n0")
}

// A command enters its working directory as its user. A missing one is not created.
func TestWorkingDirectory(t *testing.T) {
	f := newFixture(t)
	f.must(os.Mkdir(f.dir+"/open", 0o755))
	f.must(os.MkdirAll(f.dir+"/closed/below", 0o755))
	f.must(os.Chmod(f.dir+"/closed", 0o700))
	for _, pid := range scopes {
		f.cwd = f.dir + "/open"
		f.expectOutput(withPid(pid), nobody, "pwd", f.cwd)
		for name, want := range map[string]string{
			"/closed/below": "enter the working directory: Permission denied",
			"/missing":      "enter the working directory: No such file or directory",
		} {
			f.cwd = f.dir + name
			r := f.start(withPid(pid), nobody, "true")
			if code, _ := r.wait(); code != exitSystem || r.unstarted() != want {
				t.Errorf("pid %s, in %s: exit %d, %q, want %q", pid, name, code, r.unstarted(), want)
			}
		}
	}
	if _, err := os.Stat(f.dir + "/missing"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the missing directory was created: %v", err)
	}
}

// The task's own mounts stay writable in a read-only directory, unless they are named
// themselves.
func TestTaskMountsInReadOnlyDirectory(t *testing.T) {
	f := newFixture(t)
	for _, dir := range []string{"/vol", "/vol/below", "/place", "/shut"} {
		f.must(os.MkdirAll(f.dir+dir, 0o777))
		f.must(os.Chmod(f.dir+dir, 0o777))
	}
	const touch = `for f in x sandbox/x place/x place/below/x shut/x; do touch $f 2>/dev/null && echo $f; done; touch $PWD/sandbox/y && cat /proc/self/mountinfo | grep -c ' /stage'`
	volumes := func(i *task.Isolation) {
		i.Volumes = []task.Volume{{Source: f.dir + "/vol", Target: f.dir + "/place"}, {Source: f.dir + "/vol", Target: f.dir + "/shut", ReadOnly: true}}
	}
	iso := isolation(volumes)
	iso.ReadOnly = []string{f.dir + "/place/below", f.dir}
	f.must(os.Chown(f.dir, nobody, nobody))
	f.expectOutput(iso, nobody, "cd "+f.dir+"; "+touch+"; true", "sandbox/x\nplace/x\n0")
	iso.ReadOnly = []string{f.dir}
	f.expectOutput(iso, nobody, "cd "+f.dir+"; "+touch+"; true", "sandbox/x\nplace/x\nplace/below/x\n0")
	root := f.dir + "/root"
	createBusyboxRoot(f, root)
	f.must(os.Chmod(root, 0o777))
	volumes(&iso)
	iso.RootFS, iso.ReadOnly = root, []string{"/tmp", f.dir}
	f.expectOutput(iso, nobody, "cd "+f.dir+"; "+touch+"; touch /tmp/x 2>&1 | grep -o Read-only; touch /x && echo open", "sandbox/x\nplace/x\nplace/below/x\n0\nRead-only\nopen")
}

// A volume whose target is in the sandbox is visible there, with any root file system
// and any read-only paths. Its target is created, and no symbolic link of the user can
// redirect it.
func TestVolumeInSandbox(t *testing.T) {
	f := newFixture(t)
	f.must(os.Mkdir(f.dir+"/vol", 0o777))
	f.must(os.WriteFile(f.dir+"/vol/file", []byte("there\n"), 0o644))
	box := f.dir + "/sandbox"
	iso := isolation(func(i *task.Isolation) {
		i.Volumes = []task.Volume{{Source: f.dir + "/vol", Target: box + "/a/b", ReadOnly: true}, {Source: f.dir + "/vol/file", Target: box + "/one"}}
	})
	const look = `cat a/b/file one; touch a/b/x 2>/dev/null || echo shut; touch x && echo open`
	f.expectOutput(iso, nobody, "cd "+box+"; "+look, "there\nthere\nshut\nopen")
	iso.ReadOnly = []string{f.dir}
	f.expectOutput(iso, nobody, "cd "+box+"; "+look, "there\nthere\nshut\nopen")
	iso.RootFS, iso.ReadOnly = f.dir+"/root", nil
	createBusyboxRoot(f, iso.RootFS)
	f.expectOutput(iso, nobody, "cd "+box+"; "+look, "there\nthere\nshut\nopen")

	f.must(os.RemoveAll(box + "/a"))
	f.must(os.Symlink("/etc", box+"/a"))
	iso.RootFS = ""
	r := f.start(iso, nobody, "true")
	if _, out := r.wait(); !strings.Contains(r.unstarted(), "symlinks in the sandbox are not followed") {
		t.Errorf("the symlink to /etc was followed: %q, %q", r.unstarted(), out)
	}
	if _, err := os.Lstat("/etc/b"); err == nil {
		t.Error("/etc/b was created")
	}
}

// A process that runs as root and sees the host's file systems cannot change the host through
// /sys.
func TestSysIsReadOnly(t *testing.T) {
	f := newFixture(t)
	f.expectOutput(isolation(nil), 0, `for place in /sys /sys/fs/cgroup /sys/kernel /sys/kernel/mm; do test -w $place || echo shut; done`, "shut\nshut\nshut\nshut")
}

func TestSetupErrors(t *testing.T) {
	f := newFixture(t)
	planted := f.dir + "/sandbox/link"
	f.must(os.Symlink("/etc", planted))
	f.must(os.Lchown(planted, nobody, nobody))
	relativeLoop := f.dir + "/relative"
	f.must(os.Symlink("relative", relativeLoop))
	absoluteLoop := f.dir + "/absolute"
	f.must(os.Symlink(absoluteLoop+"/deeper", absoluteLoop))
	for _, c := range []struct {
		name, want string
		change     func(*task.Isolation)
	}{
		{"missing hidden path", "hide /nonesuch", func(i *task.Isolation) { i.Hidden = []string{"/nonesuch"} }},
		{"hidden sandbox", "the path contains " + f.dir + "/sandbox, which the task requires", func(i *task.Isolation) { i.Hidden = []string{f.dir} }},
		{"root file system is not a tar", "not a complete, uncompressed tar archive", func(i *task.Isolation) { i.RootFS = "/etc/passwd" }},
		{"missing read-only path", "make /nonesuch read-only", func(i *task.Isolation) { i.ReadOnly = []string{"/nonesuch"} }},
		{"no root file system", "nonesuch: no such file", func(i *task.Isolation) { i.RootFS = "/nonesuch" }},
		{"root file system is a device", "expected a directory or a tar archive", func(i *task.Isolation) { i.RootFS = "/dev/null" }},
		{"volume without a source", "volume /mnt: open /nonesuch", func(i *task.Isolation) { i.Volumes = []task.Volume{{Source: "/nonesuch", Target: "/mnt"}} }},
		{"volume without a mount point", "open mount point /nonesuch", func(i *task.Isolation) { i.Volumes = []task.Volume{{Source: "/etc", Target: "/nonesuch"}} }},
		{"volume through a user's link", "is not followed", func(i *task.Isolation) { i.Volumes = []task.Volume{{Source: planted + "/ssl", Target: "/mnt"}} }},
		{"volume through a loop of links", "too many levels of symbolic links", func(i *task.Isolation) { i.Volumes = []task.Volume{{Source: relativeLoop, Target: "/mnt"}} }},
		{"root file system through a loop of links", "too many levels of symbolic links", func(i *task.Isolation) { i.RootFS = absoluteLoop }},
		{"unknown capability", "CAP_NONESUCH", func(i *task.Isolation) { i.Capabilities = []string{"CAP_NONESUCH"} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := f.start(isolation(c.change), nobody, "echo", "ran")
			code, out := r.wait()
			if s := r.unstarted(); !strings.Contains(s, c.want) || !strings.HasPrefix(s, "set up the isolation of web/") {
				t.Errorf("unstarted: %q, want %q in it", s, c.want)
			}
			if out != "" || code != exitSystem {
				t.Errorf("exit %d, output %q", code, out)
			}
		})
	}
	if _, err := os.Stat("/nonesuch"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("/nonesuch: %v", err)
	}
}

func TestCapabilities(t *testing.T) {
	f := newFixture(t)
	const show = `grep ^Cap /proc/self/status | while read name bits; do echo $name $((0x$bits)); done | tr '\n' ' '`
	sets := func(inh, prm, eff, bnd, amb int) string {
		n := strconv.Itoa
		return "CapInh: " + n(inh) + " CapPrm: " + n(prm) + " CapEff: " + n(eff) + " CapBnd: " + n(bnd) + " CapAmb: " + n(amb)
	}
	f.expectOutput(isolation(nil), nobody, show, sets(0, 0, 0, 0, 0))
	const docker, mknod = 0xa80425fb, 1 << 27
	const usual = docker &^ mknod
	f.expectOutput(isolation(nil), 0, show, sets(0, usual, usual, usual, 0))
	f.expectOutput(isolation(nil), 0, "mknod made c 1 3 2>&1 | grep -o 'not permitted'; test -e made || echo none", "not permitted\nnone")
	bind := isolation(func(i *task.Isolation) { i.Capabilities = []string{"CAP_NET_BIND_SERVICE"} })
	const c = 1 << 10
	f.expectOutput(bind, nobody, show, sets(c, c, c, c, c))
	f.expectOutput(bind, 0, show, sets(0, c, c, c, 0))
	none := isolation(func(i *task.Isolation) { i.Capabilities = []string{} })
	f.expectOutput(none, 0, show, sets(0, 0, 0, 0, 0))
}

func TestSeccomp(t *testing.T) {
	f := newFixture(t)
	iso := isolation(func(i *task.Isolation) { i.Seccomp = task.SeccompDefault })
	for _, nnp := range []bool{true, false} {
		f.noNewPrivs = nnp
		r := f.start(iso, nobody, "sh", "-c", "grep ^Seccomp: /proc/self/status; grep ^NoNewPrivs /proc/self/status; unshare -U true 2>&1 | grep -o 'not permitted'")
		code, out := r.wait()
		if s := r.unstarted(); strings.Contains(s, "without libseccomp") {
			t.Skip("needs: libseccomp-dev")
		}
		want := "Seccomp:\t2\nNoNewPrivs:\t1\nOperation not permitted"
		if !nnp {
			want = strings.Replace(want, "NoNewPrivs:\t1", "NoNewPrivs:\t0", 1)
		}
		want = strings.Replace(want, "Operation not", "not", 1)
		if code != 0 || out != want {
			t.Errorf("no_new_privs %v: exit %d, %s", nnp, code, out)
		}
	}
	f.expectOutput(isolation(nil), nobody, "grep ^Seccomp: /proc/self/status", "Seccomp:\t0")
}

func TestCgroupsAreReadOnly(t *testing.T) {
	f := newFixture(t)
	f.expectOutput(isolation(nil), 0, `awk '$3 ~ /^cgroup/ { print $4 }' /proc/mounts | grep -cv '^ro,'; awk '$3 ~ /^cgroup/' /proc/mounts | grep -c . | grep -qv '^0$' && echo there; true`, "0\nthere")
	if mine, want := f.start(isolation(nil), 0, "cat", "/proc/self/cgroup"), f.shell("cat /proc/self/cgroup"); want != "" {
		if _, out := mine.wait(); out != want {
			t.Errorf("the run is in\n%s\nand not in\n%s", out, want)
		}
	}
}
