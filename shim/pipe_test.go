package shim_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// TestDevStdout opens /dev/stdout and /dev/stderr by their names. That neither erases the
// log nor fails for any user that the run becomes.
func TestDevStdout(t *testing.T) {
	script := `echo 1 >&2; echo 2 >/dev/stderr; echo 3 >&2; echo 4 >>/dev/stderr; echo out; exec 3>/dev/stdout; echo 5 >&3; echo 6 >>/proc/self/fd/1`
	users := map[string]func(*protocol.Spec){"us": func(*protocol.Spec) {}}
	if os.Getuid() == 0 {
		users["another"] = func(s *protocol.Spec) { s.UID, s.GID, s.Cwd = 65533, 65532, "/" }
		users["becomes another"] = func(s *protocol.Spec) {
			s.Args = []string{"setpriv", "--reuid=65533", "--regid=65532", "--clear-groups", "--no-new-privs", "/bin/sh", "-c", script}
		}
	}
	f := start(t)
	for user, setUser := range users {
		for name, logger := range map[string]func(*protocol.Spec){"standard": withDest("file"), "rotate": withRotation(1000, 1), "both": withDest("both")} {
			id := f.spawn(strings.ReplaceAll(user+"-"+name, " ", "-"), script, logger, setUser)
			if s := f.waitEnded(id); s.Exit != 0 {
				t.Errorf("%s: exit status %d, %s", id, s.Exit, s.Tail)
			}
			if out, err := f.log(id, "stdout"), f.log(id, "stderr"); out != "out\n5\n6\n" || err != "1\n2\n3\n4\n" {
				t.Errorf("%s: stdout %q, stderr %q", id, out, err)
			}
		}
	}
}

// TestLogsSurviveShimKill checks that every line written before the shim was killed is in the log
// exactly once.
func TestLogsSurviveShimKill(t *testing.T) {
	needs.Program(t, "perl")
	// The script records the number of each line after it has written the line.
	const script = `exec perl -e 'open F, ">output"; for (1..100000000) { syswrite(STDOUT, "$_ is the number of this line\n"); sysseek(F, 0, 0); syswrite(F, sprintf("%12d\n", $_)) }'`
	for name, logger := range map[string]func(*protocol.Spec){
		"standard": withDest("file"), "rotate": withRotation(100_000, 10_000), "both": withDest("both"),
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t)
			var pipes client.Pipes
			if err := f.conn.Pipes(&pipes); err != nil {
				t.Fatal(err)
			}
			id := f.spawn("p", script, logger)
			waitFor(t, "5000 lines", func() bool { return linesWritten(t, f) > 5000 })
			if err := f.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			f.cmd.Wait() // the shim may still be writing or renaming a log
			f.killOrphans()
			if err := pipes.SaveLogs(f.dir); err != nil {
				t.Fatal(err)
			}
			lines := bytes.Split(f.fullLog(id, "stdout"), []byte("\n"))
			for i, line := range lines[:len(lines)-1] {
				if want := fmt.Sprintf("%d is the number of this line", i+1); string(line) != want {
					t.Fatalf("line %d is %q", i+1, line)
				}
			}
			// It may have been killed between the two.
			if last, written := len(lines)-1, linesWritten(t, f); last != written && last != written+1 {
				t.Errorf("the log has %d lines, and %d were written", last, written)
			}
		})
	}
}

func linesWritten(t *testing.T, f *fixture) int {
	b, err := os.ReadFile(filepath.Join(f.dir.Sandbox(), "output"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	n, _ := strconv.Atoi(strings.TrimSpace(string(b)))
	return n
}

// fullLog returns a log together with its rotated files. One of the files may be missing, because
// a rotation is in progress or was interrupted.
func (f *fixture) fullLog(id task.RunID, name string) (all []byte) {
	f.t.Helper()
	path := filepath.Join(f.dir.Logs(id), name)
	for n, missing := 0, 0; missing < 2; n++ {
		file := path
		if n > 0 {
			file += "." + strconv.Itoa(n)
		}
		b, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) {
			missing++
		} else if err != nil {
			f.t.Fatal(err)
		}
		all = append(b, all...)
	}
	return all
}

// TestLogTruncated truncates the log of a process that prints continuously. Later output must
// begin at the start of the file.
func TestLogTruncated(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	f := start(t)
	prlimit(t, f.cmd.Process.Pid, syscall.RLIMIT_FSIZE, 256<<20) // in case the test is delayed
	id := f.spawn("p", "ulimit -t 120; exec yes a line")
	path := filepath.Join(f.dir.Logs(id), "stdout")
	size := func() int64 {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		return info.Size()
	}
	for range soak.Times(t, 20) {
		if err := os.Truncate(path, 0); err != nil {
			t.Fatal(err)
		}
		waitFor(t, "more output", func() bool { return size() > 300_000 })
		waitFor(t, "text at the start of the log", func() bool { return firstByte(t, path) != 0 })
	}
	if err := f.conn.Do(client.Kill(id)); err != nil {
		t.Fatal(err)
	}
	f.waitEnded(id)
}

func firstByte(t *testing.T, path string) byte {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.Read(b[:]); err != nil {
		t.Fatal(err)
	}
	return b[0]
}

// TestForgottenWriter checks that an untracked daemon can write to its log after its run has
// been forgotten.
func TestForgottenWriter(t *testing.T) {
	for _, logger := range []func(*protocol.Spec){withDest("file"), withRotation(1000, 1), withDest("both")} {
		f := start(t)
		var pipes client.Pipes
		if err := f.conn.Pipes(&pipes); err != nil {
			t.Fatal(err)
		}
		defer pipes.Close()
		gate := filepath.Join(f.dir.Sandbox(), "gate")
		if err := syscall.Mkfifo(gate, 0o600); err != nil {
			t.Fatal(err)
		}
		id := f.spawn("p", `setsid env -i /bin/sh -c 'echo $$ >pid; read line <gate; /bin/echo "$line"; echo $? >wrote' & until [ -s pid ]; do sleep 0.01; done`, logger)
		if s := f.waitEnded(id); s.Exit != 0 {
			t.Fatalf("status %+v", s)
		}
		if err := f.conn.Do(client.Seen(id)); err != nil {
			t.Fatal(err)
		}
		pipes.Forget(id)
		if err := os.WriteFile(gate, []byte("later\n"), 0); err != nil {
			t.Fatal(err)
		}
		waitFor(t, "the daemon to write", func() bool {
			b, _ := os.ReadFile(filepath.Join(f.dir.Sandbox(), "wrote"))
			return string(b) == "0\n"
		})
		waitFor(t, "the line in the log", func() bool { return f.log(id, "stdout") == "later\n" })
	}
}

// TestPipesAreClosed checks that neither the shim nor the supervisor keeps the pipes of a
// finished run open.
func TestPipesAreClosed(t *testing.T) {
	f := start(t)
	var pipes client.Pipes
	if err := f.conn.Pipes(&pipes); err != nil {
		t.Fatal(err)
	}
	defer pipes.Close()
	count := func(pid int) (n int) {
		links, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range links { // one may be closed concurrently
			if to, err := os.Readlink(link); err == nil && strings.HasPrefix(to, "pipe:") {
				n++
			}
		}
		return n
	}
	shimPipes, testPipes := count(f.cmd.Process.Pid), count(os.Getpid())
	for i := range 20 {
		id := run("p", i)
		if err := f.trySpawn(id, "echo x"); err != nil {
			t.Fatal(err)
		}
		f.waitEvent(protocol.EventEnded, id)
		if err := f.conn.Do(client.Seen(id)); err != nil {
			t.Fatal(err)
		}
		pipes.Forget(id)
	}
	waitFor(t, "the shim to close its pipes", func() bool { return count(f.cmd.Process.Pid) <= shimPipes })
	waitFor(t, "the supervisor to close its pipes", func() bool {
		pipes.Forget(run("p", 0)) // closes what had a writer before
		return count(os.Getpid()) <= testPipes
	})
}
