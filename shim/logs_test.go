package shim_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

func withRotation(size int64, backups int) func(*protocol.Spec) {
	return func(s *protocol.Spec) { s.Mode, s.LogSize, s.Backups = "rotate", size, backups }
}

func withDest(d string) func(*protocol.Spec) {
	return func(s *protocol.Spec) { s.Dest = protocol.LogDest(d) }
}

// printLinesScript returns a script that prints n numbered lines of 10 bytes each.
func printLinesScript(n int) string {
	return fmt.Sprintf("i=0; while [ $i -lt %d ]; do printf '%%09d\\n' $i; i=$((i+1)); done", n)
}

func TestRotation(t *testing.T) {
	cases := []struct {
		name, script  string
		size          int64
		backups       int
		files         []int // sizes, beginning with the newest file
		first, newest string
	}{
		{"nothing", "true", 100, 2, []int{0}, "", ""},
		{"exactly one", printLinesScript(10), 100, 2, []int{100}, "000000000\n", ""},
		{"one more", printLinesScript(11), 100, 2, []int{10, 100}, "000000010\n", ""},
		{"at line ends", printLinesScript(25), 95, 5, []int{70, 90, 90}, "000000018\n", ""},
		{"dropped", printLinesScript(100), 100, 2, []int{100, 100, 100}, "000000090\n", ""},
		{"no backups", printLinesScript(25), 100, 0, []int{50}, "000000020\n", ""},
		// Like buffered output, the first write fills the file and ends within a line.
		{"blocks", `printf '%0989d\n0123456789' 0 >block; cat block; until grep -qs 789 .logs/p6/0/stdout; do sleep 0.01; done; echo x`, 1000, 5, []int{12, 990}, "0123456789x\n", ""},
		{"no line ends", "head -c 250 /dev/zero | tr '\\0' x", 100, 5, []int{50, 100, 100}, "xxxxxxxxxx", ""},
	}
	f := start(t)
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			id := f.spawn("p"+strconv.Itoa(i), c.script, withRotation(c.size, c.backups))
			if s := f.waitEnded(id); s.Exit != 0 || s.Dropped != 0 {
				t.Fatalf("status %+v", s)
			}
			for n, want := range c.files {
				name := "stdout"
				if n > 0 {
					name += "." + strconv.Itoa(n)
				}
				got := f.log(id, name)
				// If no line is split, the sizes depend only on the limit.
				if len(got) != want {
					t.Errorf("%s has %d bytes, want %d", name, len(got), want)
				}
				if n == 0 && !strings.HasPrefix(got, c.first) {
					t.Errorf("%s begins with %.20q, want %q", name, got, c.first)
				}
			}
			if _, err := os.Stat(filepath.Join(f.dir.Logs(id), "stdout."+strconv.Itoa(len(c.files)))); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("found an extra rotated file: %v", err)
			}
		})
	}
}

// A requested rotation waits for the end of the line, unless it is urgent.
func TestRotationOnRequest(t *testing.T) {
	f := start(t)
	const script = `printf 'one\ntw'; until test -e next; do sleep 0.01; done; printf 'o\nthr'; exec sleep 600`
	id := f.spawn("p", script, func(s *protocol.Spec) { s.Backups = 5 })
	rotate := func(urgent bool) {
		if err := f.conn.Rotate(id, "stdout", urgent); err != nil {
			t.Fatal(err)
		}
	}
	waitForLog := func(want string) {
		wait.Until(t, "the output "+want, func() bool {
			got, _ := os.ReadFile(filepath.Join(f.dir.Logs(id), "stdout"))
			return string(got) == want
		})
	}
	waitForLog("one\ntw")
	rotate(true)
	rotate(false)
	if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), "next"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	waitForLog("thr")
	rotate(false)
	rotate(true)
	if got := f.log(id, "stdout.2") + "|" + f.log(id, "stdout.1") + "|" + f.log(id, "stdout"); got != "one\ntwo\n|thr|" {
		t.Errorf("the files have %q", got)
	}
}

// A log that the supervisor trims returns to its name, and keeps an edited copy. Another may be moved
// if it leaves a link.
func TestDisplacedLog(t *testing.T) {
	needs.Time(t)
	f := start(t)
	commands := []string{"sed -i s/before/edited/ stdout", "rm stdout", "mv stdout old", "mv stdout stdout.1; touch stdout"}
	const script = `cd .logs/%s/0; echo before; until test -s stdout; do sleep 0.01; done; %s; while sleep 0.05; do echo after; done`
	var ids []task.RunID
	for i, command := range commands {
		name := "p" + strconv.Itoa(i)
		ids = append(ids, f.spawn(name, fmt.Sprintf(script, name, command), func(s *protocol.Spec) { s.Trimmed = true }))
	}
	kept := f.spawn("kept", fmt.Sprintf(script, "kept", "mv stdout old; ln -s old stdout"))
	linked := f.spawn("linked", fmt.Sprintf(script, "linked", "ln stdout old"), func(s *protocol.Spec) { s.Trimmed = true })
	for i, id := range ids {
		wait.Until(t, "a new file after "+commands[i], func() bool {
			got, _ := os.ReadFile(filepath.Join(f.dir.Logs(id), "stdout"))
			return strings.HasPrefix(string(got), strings.Repeat("after\n", 3))
		})
	}
	if got := f.log(ids[0], "stdout.1"); !strings.HasPrefix(got, "edited\n") {
		t.Errorf("the edited log starts with %.20q", got)
	}
	for _, id := range []task.RunID{kept, linked} {
		wait.Until(t, "more output", func() bool { return strings.Count(f.log(id, "stdout"), "after") > 25 })
		if got := f.log(id, "stdout"); !strings.HasPrefix(got, "before\n") {
			t.Errorf("the log of %s starts with %.20q", id, got)
		}
	}
}

// No output is lost after a deletion, and a program that prints while it deletes the logs succeeds.
func TestDeletedLog(t *testing.T) {
	for name, command := range map[string]string{
		"file":      "rm .logs/p/0/stdout; echo one",
		"directory": "rm -r .logs; echo one",
		"verbose":   "rm .logs/p/0/*; echo one; rmdir .logs/p/0",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := start(t)
			const script = `set -e; echo before; until test -s .logs/p/0/stdout; do sleep 0.01; done; %s
				echo two >&2; until test -e done; do sleep 0.01; done; rm .logs/p/0/stderr; echo last >&2`
			id := f.spawn("p", fmt.Sprintf(script, command))
			for stream, want := range map[string]string{"stdout": "one\n", "stderr": "two\n"} {
				waitFor(t, "the new "+stream, func() bool {
					got, _ := os.ReadFile(filepath.Join(f.dir.Logs(id), stream))
					return string(got) == want
				})
			}
			if err := os.WriteFile(f.dir.Sandbox()+"/done", nil, 0o600); err != nil {
				t.Fatal(err)
			}
			if s := f.waitEnded(id); s.Exit != 0 || s.Dropped != 0 || f.log(id, "stderr") != "last\n" {
				t.Errorf("status %+v, stderr %q", s, f.log(id, "stderr"))
			}
		})
	}
}

// A daemon may outlive the run that has started it. Nothing would remove its logs a second time.
func TestPrunedLogIsNotRestored(t *testing.T) {
	f := start(t)
	id := f.spawn("p", "until test -e go; do sleep 0.01; done; head -c 200000 /dev/zero; touch printed; sleep 1000")
	f.waitEvent(protocol.EventStarted, id)
	if err := errors.Join(os.RemoveAll(f.dir.Logs(id)), os.RemoveAll(f.dir.Run(id)), os.WriteFile(f.dir.Sandbox()+"/go", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the output to be read", func() bool { return exists(f.dir.Sandbox() + "/printed") })
	if exists(f.dir.Logs(id)) {
		t.Error("the log directory exists again")
	}
}

// TestNoByteIsLost prints a flood, with reads and ends in any order.
func TestNoByteIsLost(t *testing.T) {
	f := start(t)
	const n = 40000
	script := "seq 1 " + strconv.Itoa(n) + "; seq 1 " + strconv.Itoa(n) + " >&2"
	id := f.spawn("p", script, withRotation(50_000, 100))
	if s := f.waitEnded(id); s.Exit != 0 || s.Dropped != 0 {
		t.Fatalf("status %+v", s)
	}
	var want bytes.Buffer
	for i := 1; i <= n; i++ {
		fmt.Fprintln(&want, i)
	}
	for _, name := range []string{"stdout", "stderr"} {
		var all []byte
		for k := 100; k >= 0; k-- {
			path := filepath.Join(f.dir.Logs(id), name)
			if k > 0 {
				path += "." + strconv.Itoa(k)
			}
			b, err := os.ReadFile(path)
			if err == nil {
				if len(b) > 50_000 {
					t.Errorf("%s has %d bytes", path, len(b))
				}
				all = append(all, b...)
			}
		}
		if !bytes.Equal(all, want.Bytes()) {
			t.Errorf("%s: %d bytes, want %d", name, len(all), want.Len())
		}
	}
}

func TestDestinations(t *testing.T) {
	f := start(t)
	script := "echo to-out; echo to-err >&2; exit 1"
	cases := []struct {
		dest          string
		file, console bool
	}{{"file", true, false}, {"both", true, true}, {"console", false, true}, {"none", false, false}}
	for _, c := range cases {
		for _, mode := range []string{"standard", "rotate"} {
			before, err := os.ReadFile(f.dir.Console())
			if err != nil {
				t.Fatal(err)
			}
			id := f.spawn(c.dest+mode, script, withRotation(1000, 1), withDest(c.dest), func(s *protocol.Spec) { s.Mode = protocol.LogMode(mode) })
			s := f.waitEnded(id)
			if s.Exit != 1 || s.Tail != "to-err\n" {
				t.Errorf("%s %s: status %+v", c.dest, mode, s)
			}
			b, err := os.ReadFile(filepath.Join(f.dir.Logs(id), "stdout"))
			if (err == nil && string(b) == "to-out\n") != c.file {
				t.Errorf("%s %s: the file has %q, %v", c.dest, mode, b, err)
			}
			after, err := os.ReadFile(f.dir.Console())
			if err != nil {
				t.Fatal(err)
			}
			output := string(after[len(before):])
			if (strings.Contains(output, "to-out") && strings.Contains(output, "to-err")) != c.console {
				t.Errorf("%s %s: the console has %q", c.dest, mode, output)
			}
		}
	}
}

// TestConsoleNeverBlocks runs the shim with a stdout that nobody reads.
func TestConsoleNeverBlocks(t *testing.T) {
	for _, kind := range []string{"pipe", "socket", "non-blocking pipe"} {
		t.Run(kind, func(t *testing.T) {
			var fds [2]int
			var err error
			if kind == "socket" {
				fds, err = syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
			} else {
				err = syscall.Pipe(fds[:])
			}
			if err := errors.Join(err, syscall.SetNonblock(fds[1], kind == "non-blocking pipe")); err != nil {
				t.Fatal(err)
			}
			in, out := os.NewFile(uintptr(fds[0]), "in"), os.NewFile(uintptr(fds[1]), "out")
			defer in.Close()
			f := start(t, withStdout(out))
			out.Close()
			id := f.spawn("p", "head -c 3000000 /dev/zero", withDest("console"))
			if s := f.waitEnded(id); s.Exit != 0 || s.ConsoleDropped < 1_000_000 || s.LogDropped() != 0 {
				t.Errorf("status %+v", s)
			}
		})
	}
}

// TestTail checks that the status holds exactly the end of stderr.
func TestTail(t *testing.T) {
	f := start(t)
	for _, change := range []func(*protocol.Spec){withDest("file"), withDest("none"), withRotation(1000, 1)} {
		id := run("p", len(f.statusesOf("p")))
		if err := f.trySpawn(id, "seq 1 5000 >&2; exit 9", change); err != nil {
			t.Fatal(err)
		}
		s := f.waitEnded(id)
		if len(s.Tail) != protocol.MaxTail || !strings.HasSuffix(s.Tail, "\n4999\n5000\n") {
			t.Errorf("%s: tail of %d bytes ends in %q", id, len(s.Tail), s.Tail[max(0, len(s.Tail)-20):])
		}
	}
	// A successful run has no tail.
	if s := f.waitEnded(f.spawn("good", "echo noise >&2")); s.Tail != "" {
		t.Errorf("tail %q", s.Tail)
	}
}

// TestMerged checks that one log holds both streams in write order, and that the status holds
// its tail.
func TestMerged(t *testing.T) {
	f := start(t)
	for i, change := range []func(*protocol.Spec){withDest("file"), withDest("both"), withRotation(1000, 1)} {
		id := f.spawn("p"+strconv.Itoa(i), "echo a; echo b >&2; echo c; exit 9", change, func(s *protocol.Spec) { s.Merged = true })
		const want = "a\nb\nc\n"
		if s := f.waitEnded(id); s.Exit != 9 || s.Tail != want || f.log(id, "stdout") != want {
			t.Errorf("status %+v, log %q", s, f.log(id, "stdout"))
		}
		if _, err := os.Stat(filepath.Join(f.dir.Logs(id), "stderr")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("stderr has a log of its own: %v", err)
		}
	}
}

func (f *fixture) statusesOf(process string) []string {
	paths, err := filepath.Glob(filepath.Join(f.dir.Runs(), process, "*", "status"))
	if err != nil {
		f.t.Fatal(err)
	}
	return paths
}

// TestRunEndsWithOpenPipe checks that a run ends even if a grandchild keeps its pipe open.
func TestRunEndsWithOpenPipe(t *testing.T) {
	f := start(t)
	id := f.spawn("p", daemonScript("sleep 1000")+"echo done", withRotation(1000, 1))
	s := f.waitEnded(id)
	if s.Exit != 0 || s.Orphans == 0 {
		t.Errorf("status %+v", s)
	}
	if got := f.log(id, "stdout"); got != "done\n" {
		t.Errorf("log %q", got)
	}
}

// TestPlantedLogFiles checks that no file outside the sandbox is touched, whatever the sandbox's user
// puts at the paths that the shim opens, rotates or reads.
func TestPlantedLogFiles(t *testing.T) {
	needs.Time(t)
	plant := map[string]func(path, outside string) error{
		"symlink":   func(path, outside string) error { return os.Symlink(outside, path) },
		"dangling":  func(path, outside string) error { return os.Symlink(outside+".new", path) },
		"hard link": func(path, outside string) error { return os.Link(outside, path) },
		"fifo":      func(path, _ string) error { return syscall.Mkfifo(path, 0o666) },
		"directory": func(path, _ string) error { return os.MkdirAll(path+"/full", 0o777) },
		"empty dir": func(path, _ string) error { return os.Mkdir(path, 0o777) },
	}
	for kind, put := range plant {
		for _, name := range []string{"stdout", "stderr", "stdout.1", "stdout.2"} {
			for _, mode := range []string{"standard", "rotate"} {
				t.Run(kind+"/"+name+"/"+mode, func(t *testing.T) {
					testPlantedFile(t, put, name, mode, strings.Contains(kind, "dir"))
				})
			}
		}
	}
}

func testPlantedFile(t *testing.T, put func(path, outside string) error, name, mode string, isDir bool) {
	f := start(t)
	outside := filepath.Join(string(f.dir), "outside")
	const precious = "precious\n"
	if err := os.WriteFile(outside, []byte(precious), 0o600); err != nil {
		t.Fatal(err)
	}
	id := run("p", 0)
	if err := os.MkdirAll(f.dir.Logs(id), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := put(filepath.Join(f.dir.Logs(id), name), outside); err != nil {
		t.Fatal(err)
	}
	err := f.trySpawn(id, printLinesScript(50)+"; echo err >&2; exit 1", withRotation(100, 2), func(s *protocol.Spec) { s.Mode = protocol.LogMode(mode) })
	atStart := name == "stdout" || name == "stderr"
	switch {
	case err != nil:
		if !isDir || !atStart || !strings.Contains(err.Error(), "log") {
			t.Errorf("rejected: %v", err)
		}
	default:
		s := f.waitEnded(id)
		if s.Error != "" && !(isDir && atStart && mode == "standard" && strings.Contains(s.Error, "log")) {
			t.Errorf("error %q", s.Error)
		}
		if s.Error == "" && s.Exit != 1 {
			t.Errorf("status %+v", s)
		}
	}
	if b, err := os.ReadFile(outside); err != nil || string(b) != precious {
		t.Errorf("outside: %q, %v", b, err)
	}
	if _, err := os.Lstat(outside + ".new"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a file was created outside the sandbox: %v", err)
	}
}

// TestPlantedDirectories replaces the log directories with symlinks.
func TestPlantedDirectories(t *testing.T) {
	for _, at := range []string{".logs", ".logs/p", ".logs/p/0"} {
		for _, mode := range []string{"standard", "rotate"} {
			f := start(t)
			outside := filepath.Join(string(f.dir), "outside")
			if err := os.MkdirAll(outside+"/p/0", 0o755); err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(f.dir.Sandbox(), at)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.Symlink(outside, path); err != nil {
				t.Fatal(err)
			}
			id := run("p", 0)
			err := f.trySpawn(id, "echo x", withRotation(100, 2), func(s *protocol.Spec) { s.Mode = protocol.LogMode(mode) })
			if err == nil {
				if s := f.waitEnded(id); !strings.Contains(s.Error, "log directory") {
					t.Errorf("%s %s: status %+v", at, mode, s)
				}
			} else if !strings.Contains(err.Error(), "log directory") {
				t.Errorf("%s %s: got %v, want an error about the log directory", at, mode, err)
			}
			var made []string
			filepath.WalkDir(outside, func(p string, d fs.DirEntry, err error) error {
				if err == nil && !d.IsDir() {
					made = append(made, p)
				}
				return nil
			})
			if made != nil {
				t.Errorf("%s %s: created outside the sandbox: %v", at, mode, made)
			}
		}
	}
}

// TestLogPermissions checks that other users cannot read the logs. The command's user
// owns them, even if the command starts as another user and changes credentials later.
func TestLogPermissions(t *testing.T) {
	needs.Root(t)
	const uid, gid = 65533, 65532
	for i, mode := range []string{"standard", "rotate", "standard", "rotate"} {
		f := start(t)
		id := f.spawn(mode, printLinesScript(50)+"; echo the end >&2; exit 3", withRotation(100, 1), func(s *protocol.Spec) {
			s.Mode, s.UID, s.GID, s.Cwd = protocol.LogMode(mode), uid, gid, "/"
			if i >= 2 {
				s.UID, s.GID, s.LogUID, s.LogGID = 0, 0, uid, gid
			}
		})
		if s := f.waitEnded(id); s.Exit != 3 || !strings.HasSuffix(s.Tail, "the end\n") {
			t.Fatalf("%s: status %+v", mode, s)
		}
		logs := f.dir.Logs(id)
		want := map[string]os.FileMode{"": 0o750, "/..": 0o750, "/stdout": 0o640, "/stderr": 0o640}
		if mode == "rotate" {
			want["/stdout.1"] = 0o640
		}
		for name, perm := range want {
			info, err := os.Stat(logs + name)
			if err != nil {
				t.Fatal(err)
			}
			st := info.Sys().(*syscall.Stat_t)
			if info.Mode().Perm() != perm || st.Uid != uid || st.Gid != gid {
				t.Errorf("%s: %s%s is %v of %d:%d", mode, logs, name, info.Mode(), st.Uid, st.Gid)
			}
		}
	}
}

// TestTailOfReplacedLog replaces the stderr log with a link to a secret file.
func TestTailOfReplacedLog(t *testing.T) {
	f := start(t)
	secret := filepath.Join(string(f.dir), "secret")
	if err := os.WriteFile(secret, []byte("the secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, how := range []string{"ln -f", "ln -sf"} {
		id := run("p", i)
		path := filepath.Join(f.dir.Logs(id), "stderr")
		if err := f.trySpawn(id, how+" "+secret+" "+path+"; exit 1"); err != nil {
			t.Fatal(err)
		}
		if s := f.waitEnded(id); s.Exit != 1 || strings.Contains(s.Tail, "secret") {
			t.Errorf("%s: tail %q", how, s.Tail)
		}
	}
}
