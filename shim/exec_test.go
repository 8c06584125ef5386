package shim_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestStartErrors checks that a run that fails to start has an error message and no exit
// status.
func TestStartErrors(t *testing.T) {
	f := start(t)
	plain := filepath.Join(f.dir.Sandbox(), "plain")
	script := filepath.Join(f.dir.Sandbox(), "script")
	garbage := filepath.Join(f.dir.Sandbox(), "garbage")
	for path, text := range map[string]string{plain: "not executable", script: "#!/no/such/interpreter\n", garbage: "\x00\x01\x02"} {
		mode := os.FileMode(0o755)
		if path == plain {
			mode = 0o644
		}
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	cases := []struct {
		name, want string
		change     func(*protocol.Spec)
	}{
		{"no such command", `execute "foo": no such file or directory`, withArgs("foo")},
		{"no such path", `execute "/bin/no-bash": no such file or directory`, withArgs("/bin/no-bash", "-c", "true")},
		{"not executable", `execute "` + plain + `": permission denied`, withArgs(plain)},
		{"not executable in PATH", `execute "plain" as "` + plain + `": permission denied`, func(s *protocol.Spec) {
			s.Args, s.Env = []string{"plain"}, []string{"PATH=/no/such:" + f.dir.Sandbox()}
		}},
		{"no PATH", `execute "true": no such file or directory`, func(s *protocol.Spec) { s.Args, s.Env = []string{"true"}, nil }},
		{"interpreter", `the interpreter or dynamic loader of "` + script + `" is missing`, withArgs(script)},
		{"format", `execute "` + garbage + `": exec format error`, withArgs(garbage)},
		{"directory", `execute "/tmp": permission denied`, withArgs("/tmp")},
		{"too long", `execute "/bin/sh": argument list too long`, withArgs("/bin/sh", "-c", strings.Repeat("x", 1<<20))},
		{"a long name", `execute "/` + strings.Repeat("x", 900), withArgs("/" + strings.Repeat("x", 100_000))},
		{"cwd", "enter the working directory /no/such/place: no such file or directory", func(s *protocol.Spec) { s.Cwd = "/no/such/place" }},
		{"cwd is a file", "enter the working directory " + plain + ": not a directory", func(s *protocol.Spec) { s.Cwd = plain }},
	}
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := f.waitEnded(f.spawn("p"+strconv.Itoa(i), "", c.change))
			if s.Exit != -1 || s.Signal != -1 || !strings.Contains(s.Error, c.want) {
				t.Errorf("exit %d, signal %d, error %q; want %q", s.Exit, s.Signal, s.Error, c.want)
			}
			if s.StartedBoot != 0 {
				t.Error("the status has a start time")
			}
		})
	}
}

// TestPathSearch checks that an unusable file in one PATH directory does not stop the search.
func TestPathSearch(t *testing.T) {
	f := start(t)
	file := filepath.Join(f.dir.Sandbox(), "sh")
	if err := os.WriteFile(file, []byte("exit 1"), 0o644); err != nil { // it is not executable
		t.Fatal(err)
	}
	for i, path := range []string{f.dir.Sandbox() + ":/bin", file + ":/bin", ":/bin", "/no/such:../../../../../../../../../../bin", "/no/such::" + file + ":/bin"} {
		s := f.waitEnded(f.spawn("p"+strconv.Itoa(i), "", func(s *protocol.Spec) {
			s.Args, s.Env = []string{"sh", "-c", "exit 7"}, []string{"PATH=" + path}
		}))
		if s.Exit != 7 || s.Error != "" {
			t.Errorf("%s: got %+v, want exit status 7", path, s)
		}
	}
}

// TestInvalidSpec checks that an invalid spec is rejected and creates nothing.
func TestInvalidSpec(t *testing.T) {
	f := start(t)
	valid := f.spec(run("p", 0), "true")
	whole := string(valid.Append(nil))
	for name, text := range map[string]string{
		"empty": "", "garbage": "\xff\xfe\x00\x01garbage", "cut": whole[:40], "version": "version=9\x00end=1\x00",
		"dest": strings.Replace(whole, "dest=file", "dest=moon", 1), "logdir": strings.Replace(whole, "logdir=sandbox", "logdir=../sand", 1),
		"end": strings.TrimSuffix(whole, "end=1\x00"), "number": strings.Replace(whole, "umask=18", "umask=x", 1), "command": strings.Replace(whole, "arg=", "ard=", 3),
	} {
		t.Run(name, func(t *testing.T) {
			id := run(name, 0)
			if err := os.MkdirAll(f.dir.Run(id), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(f.dir.Spec(id), []byte(text), 0o640); err != nil {
				t.Fatal(err)
			}
			err := f.conn.Do(client.Spawn(id))
			if err == nil || !strings.Contains(err.Error(), "spec: ") {
				t.Errorf("got %v, want a spec error", err)
			}
			if _, err := os.Stat(f.dir.Status(id)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("a status file exists: %v", err)
			}
		})
	}
}

// TestInheritedState checks the descriptors, signal state, umask, working directory and
// environment of a run.
func TestInheritedState(t *testing.T) {
	inherited, err := os.Open("/etc/passwd")
	if err != nil {
		t.Fatal(err)
	}
	defer inherited.Close()
	f := start(t, withEnv("SECRET=1"), withInherited(inherited))
	id := f.spawn("p", `
		echo "stdin $(readlink /proc/$$/fd/0)"
		for f in /proc/$$/fd/*; do echo "fd ${f##*/}"; done
		while read -r line; do case $line in Sig[BI]*|NoNewPrivs:*) echo "$line";; esac; done < /proc/$$/status
		echo "umask $(umask)"; echo "cwd $(pwd)"; echo "files $(ulimit -n)"
		tr '\0' '\n' < /proc/$$/environ | sed 's/^/env /'
		cut -d' ' -f1,5,6 < /proc/$$/stat`,
		func(s *protocol.Spec) { s.Umask, s.NoNewPrivs = 0o027, true })
	if s := f.waitEnded(id); s.Exit != 0 {
		t.Fatalf("status %+v", s)
	}
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		t.Fatal(err)
	}
	out := f.log(id, "stdout")
	pid := f.status(id).Pid
	for _, want := range []string{
		"stdin /dev/null\n", "umask 0027\n", "cwd " + f.dir.Sandbox() + "\n", "NoNewPrivs:\t1\n",
		"SigBlk:\t0000000000000000\n", "SigIgn:\t0000000000000000\n", "env PATH=/usr/bin:/bin\n", "env DEWAR_RUN=0\n",
		fmt.Sprintf("%d %d %d\n", pid, pid, pid),
	} {
		if !strings.Contains(out, want) {
			t.Errorf("missing %q", want)
		}
	}
	for _, never := range []string{"SECRET", "GOMAXPROCS", "DEWAR_SHIM", "GOGC", "NOTIFY"} {
		if strings.Contains(out, never) {
			t.Errorf("the run inherited %s", never)
		}
	}
	for _, line := range strings.Split(out, "\n") {
		if n, ok := strings.CutPrefix(line, "fd "); ok && n != "0" && n != "1" && n != "2" && n != "*" {
			// The shell opens a descriptor for the list itself.
			if link := n; link != "10" && link != "3" {
				t.Errorf("descriptor %s is open", n)
			}
		}
	}
	if t.Failed() {
		t.Log(out)
	}
}

// TestDescriptors checks from outside the descriptors of a program that opens none itself.
func TestDescriptors(t *testing.T) {
	for _, mode := range []string{"standard", "rotate"} {
		f := start(t)
		id := f.spawn("p", "", withArgs("/bin/sleep", "1000"), func(s *protocol.Spec) { s.Mode, s.LogSize = protocol.LogMode(mode), 1000 })
		f.waitEvent(protocol.EventStarted, id)
		// The program's loader has some open for a moment.
		waitFor(t, mode+": three open descriptors", func() bool {
			fds, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", f.status(id).Pid))
			if err != nil {
				t.Fatal(err)
			}
			return len(fds) == 3
		})
	}
}

// TestSignalsAreNotInherited starts the shim with some signals ignored and others blocked,
// including ones that the shim needs.
func TestSignalsAreNotInherited(t *testing.T) {
	env := needs.Program(t, "env")
	f := start(t, withBinary(t), func(c *exec.Cmd) {
		c.Args = append([]string{"env", "--block-signal=TERM,CHLD,USR1,RTMIN+3", "--ignore-signal=INT,CONT,TSTP,RTMIN+4", c.Path}, c.Args[1:]...)
		c.Path = env
	})
	id := f.spawn("p", "grep -E '^Sig(Ign|Blk)' /proc/self/status")
	f.waitEnded(id)
	if out := f.log(id, "stdout"); out != "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n" {
		t.Errorf("got %q, want no blocked or ignored signals", out)
	}
	supervisor, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", f.hello.SupervisorPid))
	if err != nil {
		t.Fatal(err)
	}
	var blocked, ignored uint64
	_, signals, _ := strings.Cut(string(supervisor), "SigBlk:")
	if _, err := fmt.Sscanf(signals, "%x\nSigIgn: %x", &blocked, &ignored); err != nil {
		t.Fatalf("%v\n%s", err, supervisor)
	}
	// Go leaves the signals 32 to 34 as they are, because they are the C library's. So the
	// supervisor ignores one if the test's parent does.
	ignored &^= 7 << 31
	if blocked != 0 || ignored != 0 {
		t.Errorf("the supervisor blocks %#x and ignores %#x", blocked, ignored)
	}
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		if err := f.cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		f.waitEvent(protocol.EventShutdown, task.RunID{})
	}
}

// TestInaccessibleWorkingDirectory checks that a working directory specified by the task is entered with the
// user's own permissions.
func TestInaccessibleWorkingDirectory(t *testing.T) {
	needs.Root(t)
	f := start(t)
	below := filepath.Join(string(f.dir), "closed", "below")
	if err := os.MkdirAll(below, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Dir(below), 0o700); err != nil {
		t.Fatal(err)
	}
	s := f.waitEnded(f.spawn("p", "true", func(s *protocol.Spec) {
		s.UID, s.GID, s.Cwd, s.CwdExplicit = 54321, 54322, below, true
	}))
	if want := "enter the working directory " + below + ": permission denied"; s.Error != want {
		t.Errorf("error %q, want %q", s.Error, want)
	}
}

// TestSecrets checks that secrets appear in the environment, and that a run does not start
// without them.
func TestSecrets(t *testing.T) {
	f := start(t)
	file := filepath.Join(t.TempDir(), "secret")
	secrets := func(s *protocol.Spec) { s.Secrets = []string{"A=" + file, "B=" + file} }
	for i, c := range []struct{ content, want, err string }{
		{"open sesame\n", "open sesame open sesame", ""},
		{"two\nlines\n\n", "two lines two lines", ""},
		{"", "", ""},
		{"a\x00b", "", "the value contains a NUL byte, which an environment variable cannot hold"},
		{strings.Repeat("x", 40<<10), "", "the secrets of a process must not exceed 64 KB in total"},
	} {
		if err := os.WriteFile(file, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		id := run("p"+strconv.Itoa(i), 0)
		err := f.trySpawn(id, "echo $A $B", secrets)
		if c.err != "" {
			if err == nil || !strings.HasSuffix(err.Error(), "read the secret "+file+": "+c.err) {
				t.Errorf("%.20q: error %v", c.content, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if s := f.waitEnded(id); s.Exit != 0 || strings.TrimSpace(f.log(id, "stdout")) != c.want {
			t.Errorf("%q: status %+v, log %q", c.content, s, f.log(id, "stdout"))
		}
	}
}

// TestSecretFiles checks that a run can read its in-memory secret files repeatedly, and
// inherits no other descriptors.
func TestSecretFiles(t *testing.T) {
	f := start(t)
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("a\x00b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	id := f.spawn("p", `cat $A $A $B; stat -Lc %a $A; ls /proc/self/fd | wc -l`, func(s *protocol.Spec) {
		s.SecretFiles = []string{"A=" + file, "B=" + file}
		if os.Getuid() == 0 {
			s.UID, s.GID = 54321, 54322
		}
	})
	const standard, listed = 3, 1 // descriptors of ls
	want := strings.Repeat("a\x00b\n", 3) + "400\n" + strconv.Itoa(standard+listed+2) + "\n"
	if s := f.waitEnded(id); s.Exit != 0 || f.log(id, "stdout") != want {
		t.Errorf("status %+v, log %q, want %q", s, f.log(id, "stdout"), want)
	}
	fds, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", f.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, fd := range fds {
		if to, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/%s", f.cmd.Process.Pid, fd.Name())); err == nil && strings.Contains(to, "memfd:secret") {
			t.Errorf("the shim keeps %s open", to)
		}
	}
}

// TestSwitchUser checks the change of user, as root.
func TestSwitchUser(t *testing.T) {
	needs.Root(t)
	const uid, gid = 54321, 54322
	f := start(t)
	if err := os.Chown(f.dir.Sandbox(), uid, gid); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(f.dir.Sandbox(), 0o700); err != nil {
		t.Fatal(err)
	}
	other := func(s *protocol.Spec) {
		s.UID, s.GID, s.Groups, s.User = uid, gid, []int{54323, 54324}, "nobody-special"
	}
	id := f.spawn("p", "grep -E '^(Uid|Gid|Groups|Cap(Prm|Eff))' /proc/self/status; echo x > made; sleep 1000 & sleep 1000", other)
	f.waitEvent(protocol.EventStarted, id)
	waitFor(t, "output", func() bool { return strings.Contains(f.log(id, "stdout"), "CapEff") })
	out := f.log(id, "stdout")
	for _, want := range []string{"Uid:\t54321\t54321\t54321\t54321\n", "Gid:\t54322\t54322\t54322\t54322\n",
		"Groups:\t54323 54324 \n", "CapPrm:\t0000000000000000\n", "CapEff:\t0000000000000000\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("missing %q in %q", want, out)
		}
	}
	for _, path := range []string{".logs", ".logs/p", ".logs/p/0", ".logs/p/0/stdout", ".logs/p/0/stderr"} {
		info, err := os.Lstat(filepath.Join(f.dir.Sandbox(), path))
		if err != nil {
			t.Fatal(err)
		}
		if st := info.Sys().(*syscall.Stat_t); st.Uid != uid || st.Gid != gid {
			t.Errorf("%s belongs to %d:%d", path, st.Uid, st.Gid)
		}
	}
	// The process dies with the shim although its ids have changed.
	s := f.status(id)
	if err := f.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the main process to die with the shim", func() bool { return !proc.Alive(s.Pid, s.Start) })
}

// TestChildDiesBeforeExec checks that a child killed between fork and exec reports no exit status and
// writes nothing to the user's log.
func TestChildDiesBeforeExec(t *testing.T) {
	t.Run("address space", func(t *testing.T) {
		f := start(t, withBinary(t))
		before := prlimit(t, f.cmd.Process.Pid, unix.RLIMIT_AS, 40<<20)
		defer prlimit(t, f.cmd.Process.Pid, unix.RLIMIT_AS, before)
		f.checkNoBogusExit(t, "p")
	})
	t.Run("processes", func(t *testing.T) {
		opts := []option{withBinary(t)}
		dir := newDir(t)
		if os.Getuid() == 0 { // root is not limited, so use a uid that has no other processes
			const uid = 54777
			if err := os.Chown(string(dir), uid, uid); err != nil {
				t.Fatal(err)
			}
			opts = append(opts, withUID(uid))
		}
		f := launch(t, dir, opts...)
		limit := func(n uint64) { prlimit(t, f.cmd.Process.Pid, unix.RLIMIT_NPROC, n) }
		if os.Getuid() == 0 {
			f.user = 54777
			f.asUser(f.user, f.connect) // the shim rejects connections from other users
			limit = func(n uint64) {
				f.asUser(f.user, func() { prlimit(t, f.cmd.Process.Pid, unix.RLIMIT_NPROC, n) })
			}
		} else {
			f.connect()
		}
		for n := uint64(1); n < 14; n++ {
			limit(n)
			f.checkNoBogusExit(t, "p"+strconv.FormatUint(n, 10))
		}
	})
}

// checkNoBogusExit spawns a command that exits with 42, and accepts only that status or an
// error message.
func (f *fixture) checkNoBogusExit(t *testing.T, process string) protocol.Status {
	t.Helper()
	id := run(process, 0)
	err := f.trySpawn(id, "exit 42", func(s *protocol.Spec) {
		s.UID, s.GID = f.uid(), f.uid()
	})
	if err != nil {
		t.Logf("%s: rejected: %v", process, err)
		return protocol.Status{}
	}
	s := f.waitEnded(id)
	t.Logf("%s: exit %d, signal %d, error %q", process, s.Exit, s.Signal, s.Error)
	if s.Error == "" && s.Exit != 42 {
		// The shell itself could fail to fork, but does not here.
		t.Errorf("%s: exit %d, signal %d was attributed to the command", process, s.Exit, s.Signal)
	}
	if b, err := os.ReadFile(filepath.Join(f.dir.Logs(id), "stderr")); err == nil && strings.Contains(string(b), "runtime") {
		t.Errorf("%s: the user's log contains a Go stack trace: %q", process, b)
	}
	return s
}
