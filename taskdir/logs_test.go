package taskdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

func TestOpenLog(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "ä b"})
	w.appendLog(runID("ä b", 3), "stderr", "output\n")
	f, err := OpenLog(w.dir, runID("ä b", 3), Stderr)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if text, err := io.ReadAll(f); string(text) != "output\n" || err != nil {
		t.Errorf("got %q, %v; want the log's content", text, err)
	}
	for _, missing := range []task.RunID{runID("ä b", 2), runID("c", 3)} {
		if _, err := OpenLog(w.dir, missing, Stdout); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: got %v, want ErrNotExist", missing, err)
		}
	}
	if _, err := OpenLog(w.dir, runID("ä b", 3), Stdout); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no stdout: %v", err)
	}
}

// TestLogPathRejectsSymlinksAndSpecialFiles replaces each component of a log's path with symlinks, to targets inside and
// outside the task, and with other file types.
func TestLogPathRejectsSymlinksAndSpecialFiles(t *testing.T) {
	id := runID("a", 0)
	for _, where := range []string{"sandbox", "sandbox/.logs", "sandbox/.logs/a", "sandbox/.logs/a/0", "sandbox/.logs/a/0/stdout"} {
		for _, kind := range []string{"absolute", "relative", "dangling", "fifo", "socket", "wrong"} {
			t.Run(where+" "+kind, func(t *testing.T) {
				w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
				w.start(id)
				w.appendLog(id, "stdout", "secret\n")
				path := filepath.Join(string(w.dir), where)
				moved := path + "-moved"
				if err := os.Rename(path, moved); err != nil {
					t.Fatal(err)
				}
				if err := plantFile(kind, path, moved); err != nil {
					t.Fatal(err)
				}
				f, err := OpenLog(w.dir, id, Stdout)
				if err == nil {
					f.Close()
					t.Fatal("OpenLog succeeded")
				}
				if errors.Is(err, fs.ErrNotExist) {
					t.Errorf("got %v, want an error other than ErrNotExist", err)
				}
				want := []string{path}
				switch {
				case kind == "absolute" || kind == "relative" || kind == "dangling":
					want = append(want, "is a symbolic link, which is not followed")
				case kind == "fifo" && strings.HasSuffix(where, "stdout"):
					want = append(want, "is a named pipe, not a regular file")
				case kind == "wrong" && strings.HasSuffix(where, "stdout"):
					want = append(want, "is a directory")
				}
				checkContains(t, kind, err.Error(), want...)
				if line, err := LastLine(w.dir, id, Stdout); line != "" || err == nil {
					t.Errorf("LastLine = %q, %v; want an error", line, err)
				}
				var out strings.Builder
				for _, follow := range []bool{false, true} {
					err := Tail(t.Context(), w.dir, TailOptions{Follow: follow}, &out)
					if err == nil || out.Len() != 0 {
						t.Fatalf("Tail = %q, %v; want an error", &out, err)
					}
					checkContains(t, "tail", err.Error(), want...)
				}
			})
		}
	}
}

func plantFile(kind, path, to string) error {
	switch kind {
	case "absolute":
		return os.Symlink(to, path)
	case "relative":
		return os.Symlink(filepath.Base(to), path)
	case "dangling":
		return os.Symlink("/nowhere", path)
	case "fifo":
		return syscall.Mkfifo(path, 0o644)
	case "socket":
		// Bind relative to the directory to stay within the socket path limit.
		fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
		if err != nil {
			return err
		}
		dir, err := os.Open(filepath.Dir(path))
		if err != nil {
			return err
		}
		defer dir.Close()
		err = syscall.Bind(fd, &syscall.SockaddrUnix{Name: fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path))})
		return errors.Join(err, syscall.Close(fd))
	}
	if strings.HasSuffix(path, "stdout") {
		return os.Mkdir(path, 0o755)
	}
	return os.WriteFile(path, []byte("a file"), 0o644)
}

func TestLastLine(t *testing.T) {
	long := strings.Repeat("x", 5000)
	for text, want := range map[string]string{
		"": "", "\n\n": "", "one": "one", "one\n": "one", "one\ntwo": "two", "one\ntwo\n\n \r\n": "two",
		long + "\nend": "end", long: long[:4096],
	} {
		w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"})
		w.appendLog(runID("a", 0), "stdout", text)
		if got, err := LastLine(w.dir, runID("a", 0), Stdout); got != want || err != nil {
			t.Errorf("LastLine of %.20q = %.20q, %v; want %.20q", text, got, err, want)
		}
	}
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"})
	if got, err := LastLine(w.dir, runID("a", 0), Stdout); got != "" || err != nil {
		t.Errorf("LastLine without a log = %q, %v; want an empty line", got, err)
	}
}

func TestLastLinesOffset(t *testing.T) {
	many := strings.Repeat("a line of some length\n", 10_000)
	for _, c := range []struct {
		text string
		n    int
		want string
	}{
		{"", 3, ""}, {"a\nb\nc\n", 0, ""}, {"a\nb\nc\n", 1, "c\n"}, {"a\nb\nc", 1, "c"}, {"a\nb\nc\n", 2, "b\nc\n"},
		{"a\nb\nc\n", 3, "a\nb\nc\n"}, {"a\nb\nc\n", 9, "a\nb\nc\n"}, {"\n\n\n", 2, "\n\n"}, {"\n", 1, "\n"}, {"a", 1, "a"},
		{many, 5000, many[len(many)/2:]}, {many, 10_000, many}, {many + "x", 1, "x"}, {"x\n" + strings.Repeat("y", 200_000), 1, strings.Repeat("y", 200_000)},
	} {
		f, err := os.CreateTemp(t.TempDir(), "log")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.WriteString(c.text); err != nil {
			t.Fatal(err)
		}
		at, _, err := lastLinesOffset(f, c.n)
		if err != nil || c.text[at:] != c.want {
			t.Errorf("last %d lines of %.20q: got %.20q, %v", c.n, c.text, c.text[at:], err)
		}
	}
}

// TestOpenNewer looks for the next newer log file when files are missing or were renamed
// after the current one was seen.
func TestOpenNewer(t *testing.T) {
	for name, c := range map[string]struct {
		files   string // the numbers of the existing files
		current string
		seen    int // the expected number of the current file
		want    string
		stable  bool
	}{
		"newest":        {"012", "0", 0, "", true},
		"next":          {"012", "2", 2, "1", true},
		"hole":          {"02", "2", 2, "0", true},
		"being renamed": {"2", "2", 2, "", true},
		"moved":         {"0123", "3", 2, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"})
			w.appendLog(runID("a", 0), "x", "")
			for _, n := range c.files {
				w.appendLog(runID("a", 0), rotatedName(Stdout, int(n-'0')), string(n))
			}
			d, err := safefile.OpenDir(string(w.dir), w.dir.Logs(runID("a", 0)))
			if err != nil {
				t.Fatal(err)
			}
			l := &logFile{dir: d, stream: Stdout}
			defer l.close()
			current, err := os.Stat(filepath.Join(d.Name(), rotatedName(Stdout, int(c.current[0]-'0'))))
			if err != nil {
				t.Fatal(err)
			}
			f, stable, err := l.openNewer(current, c.seen)
			if err != nil || stable != c.stable {
				t.Fatalf("openNewer: got stable = %v, %v; want %v", stable, err, c.stable)
			}
			got := []byte{}
			if f != nil {
				defer f.Close()
				if got, err = io.ReadAll(f); err != nil {
					t.Fatal(err)
				}
			}
			if string(got) != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
