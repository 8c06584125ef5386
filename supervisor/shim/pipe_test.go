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

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
)

// TestDevStdout opens /dev/stdout and /dev/stderr by their names. That neither erases the
// log nor fails for any user that the run becomes.
func TestDevStdout(t *testing.T) {
	script := `echo 1 >&2; echo 2 >/dev/stderr; echo 3 >&2; echo 4 >>/dev/stderr; echo out; exec 3>/dev/stdout; echo 5 >&3; echo 6 >>/proc/self/fd/1`
	users := map[string]func(*shim.Spec){"us": func(*shim.Spec) {}}
	if os.Getuid() == 0 {
		users["another"] = func(s *shim.Spec) { s.UID, s.GID, s.Cwd = 65533, 65532, "/" }
		users["becomes another"] = func(s *shim.Spec) {
			s.Args = []string{"setpriv", "--reuid=65533", "--regid=65532", "--clear-groups", "--no-new-privs", "/bin/sh", "-c", script}
		}
	}
	r := start(t)
	for user, become := range users {
		for name, logger := range map[string]func(*shim.Spec){"standard": dest("file"), "rotate": rotate(1000, 1), "both": dest("both")} {
			id := r.spawn(strings.ReplaceAll(user+"-"+name, " ", "-"), script, logger, become)
			if s := r.ended(id); s.Exit != 0 {
				t.Errorf("%s: exit status %d, %s", id, s.Exit, s.Tail)
			}
			if out, err := r.log(id, "stdout"), r.log(id, "stderr"); out != "out\n5\n6\n" || err != "1\n2\n3\n4\n" {
				t.Errorf("%s: stdout %q, stderr %q", id, out, err)
			}
		}
	}
}

// TestShimIsKilled: every line that a process had written when its shim was killed is in
// its log exactly once.
func TestShimIsKilled(t *testing.T) {
	needs.Program(t, "perl")
	// The script records the number of each line after it has written the line.
	const script = `exec perl -e 'open F, ">said"; for (1..100000000) { syswrite(STDOUT, "$_ is the number of this line\n"); sysseek(F, 0, 0); syswrite(F, sprintf("%12d\n", $_)) }'`
	for name, logger := range map[string]func(*shim.Spec){
		"standard": dest("file"), "rotate": rotate(100_000, 10_000), "both": dest("both"),
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t)
			var pipes client.Pipes
			if err := r.conn.Pipes(&pipes); err != nil {
				t.Fatal(err)
			}
			id := r.spawn("p", script, logger)
			until(t, "it has printed much", func() bool { return said(t, r) > 5000 })
			if err := r.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			r.killOrphans()
			if err := pipes.Carry(r.dir); err != nil {
				t.Fatal(err)
			}
			lines := bytes.Split(r.whole(id, "stdout"), []byte("\n"))
			for i, line := range lines[:len(lines)-1] {
				if want := fmt.Sprintf("%d is the number of this line", i+1); string(line) != want {
					t.Fatalf("line %d is %q", i+1, line)
				}
			}
			// It may have been killed between the two.
			if last, written := len(lines)-1, said(t, r); last != written && last != written+1 {
				t.Errorf("the log has %d lines, and %d were written", last, written)
			}
		})
	}
}

func said(t *testing.T, r *rig) int {
	b, err := os.ReadFile(filepath.Join(r.dir.Sandbox(), "said"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	n, _ := strconv.Atoi(strings.TrimSpace(string(b)))
	return n
}

// whole returns a log together with its rotated files.
func (r *rig) whole(id task.RunID, name string) (all []byte) {
	r.t.Helper()
	path := filepath.Join(r.dir.Logs(id), name)
	for n := 1; ; n++ {
		b, err := os.ReadFile(path + "." + strconv.Itoa(n))
		if err != nil {
			break
		}
		all = append(b, all...)
	}
	return append(all, r.log(id, name)...)
}

// TestLogIsEmptied: a user empties the log of a process that prints without pause. The
// later output begins at the start of the file.
func TestLogIsEmptied(t *testing.T) {
	r := start(t)
	id := r.spawn("p", "exec yes a line")
	path := filepath.Join(r.dir.Logs(id), "stdout")
	size := func() int64 {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		return info.Size()
	}
	for range 200 {
		if err := os.Truncate(path, 0); err != nil {
			t.Fatal(err)
		}
		until(t, "it has printed more", func() bool { return size() > 300_000 })
		until(t, "the log begins with text", func() bool { return firstByte(t, path) != 0 })
	}
	if err := r.conn.Kill(id); err != nil {
		t.Fatal(err)
	}
	r.ended(id)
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

// TestForgottenWriter: an untracked daemon can still write to its log after its run has
// ended and was forgotten.
func TestForgottenWriter(t *testing.T) {
	for _, logger := range []func(*shim.Spec){dest("file"), rotate(1000, 1), dest("both")} {
		r := start(t)
		var pipes client.Pipes
		if err := r.conn.Pipes(&pipes); err != nil {
			t.Fatal(err)
		}
		defer pipes.Close()
		gate := filepath.Join(r.dir.Sandbox(), "gate")
		if err := syscall.Mkfifo(gate, 0o600); err != nil {
			t.Fatal(err)
		}
		id := r.spawn("p", `setsid env -i /bin/sh -c 'echo $$ >pid; read line <gate; /bin/echo "$line"; echo $? >wrote' & until [ -s pid ]; do sleep 0.01; done`, logger)
		if s := r.ended(id); s.Exit != 0 {
			t.Fatalf("status %+v", s)
		}
		if err := r.conn.Seen(id); err != nil {
			t.Fatal(err)
		}
		pipes.Forget(id)
		if err := os.WriteFile(gate, []byte("later\n"), 0); err != nil {
			t.Fatal(err)
		}
		until(t, "the daemon has written", func() bool {
			b, _ := os.ReadFile(filepath.Join(r.dir.Sandbox(), "wrote"))
			return string(b) == "0\n"
		})
		until(t, "it is in the log", func() bool { return r.log(id, "stdout") == "later\n" })
	}
}

// TestPipesAreClosed: after a run is over, neither the shim nor the supervisor keeps its
// pipes open.
func TestPipesAreClosed(t *testing.T) {
	r := start(t)
	var pipes client.Pipes
	if err := r.conn.Pipes(&pipes); err != nil {
		t.Fatal(err)
	}
	defer pipes.Close()
	count := func(pid int) (n int) {
		links, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range links { // one may be closed meanwhile
			if to, err := os.Readlink(link); err == nil && strings.HasPrefix(to, "pipe:") {
				n++
			}
		}
		return n
	}
	shims, ours := count(r.cmd.Process.Pid), count(os.Getpid())
	for i := range 20 {
		id := run("p", i)
		if err := r.try(id, "echo x"); err != nil {
			t.Fatal(err)
		}
		r.hear(shim.EventEnded, id)
		if err := r.conn.Seen(id); err != nil {
			t.Fatal(err)
		}
		pipes.Forget(id)
	}
	until(t, "the shim has closed its pipes", func() bool { return count(r.cmd.Process.Pid) <= shims })
	until(t, "the supervisor has closed its pipes", func() bool {
		pipes.Forget(run("p", 0)) // closes what had a writer before
		return count(os.Getpid()) <= ours
	})
}
