package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestCommandsPrintNoControlCharacters(t *testing.T) {
	needs.Time(t)
	s := newShell(t)
	file := s.writeTaskFile(`{name: "a\u202eb", processes: [{name: "p\u202e", env: {"K\u009b": "\e[2J"}, cmdline: "echo '\e]0;title\a\u009b\u202e' >&2; exit 1"}]}`)
	for _, args := range [][]string{
		{"run", "--task-id", "t", file}, {"run", "--json", file}, {"inspect", file}, {"inspect", "--json", file}, {"graph", file},
		{"status"}, {"status", "t"}, {"status", "--json", "t"}, {"inspect", "t"}, {"why", "t"}, {"why", "--json", "t"},
		{"read", "t"}, {"wait", "t"}, {"logs", "--json", "t"}, {"tail", "--json", "--stderr", "t"}, {"validate", "\x1b[2J"},
		{"job", "list", "--scheduler", "ftp://u:hunter2@h"},
	} {
		if out, _ := s.runPiped(args...); out == "" || text.PrintableLines(out) != out || strings.Contains(out, "hunter2") {
			t.Errorf("dewar %q printed %q", args, out)
		}
	}
}

func TestLogsKeepOnlyColorsOnTerminal(t *testing.T) {
	needs.Time(t)
	const (
		written = "\x1b[35mcolor\x1b]0;title\a\x1b[6n\xff!"
		shown   = "\x1b[35mcolor\ufffd!"
	)
	s := newShell(t)
	file := s.writeTaskFile(`processes: [{name: p, logger: {destination: both}, cmdline: 'printf "\033[35mcolor\033]0;title\a\033[6n\377!\n"'}]`)
	for _, args := range [][]string{{"run", "--task-id", "t", file}, {"run", "--logs", file}, {"logs", "t"}, {"tail", "t"}} {
		p := s.start(args...)
		if code := p.wait(); code != 0 || !strings.Contains(p.output(), shown) || strings.Contains(p.output(), "title") {
			t.Errorf("dewar %q on a terminal: status %d, output %q", args, code, p.output())
		}
		if strings.Contains(p.output(), "\x1b[6n") {
			t.Errorf("dewar %q passed a query to the terminal: %q", args, p.output())
		}
	}
	for _, args := range [][]string{{"run", "--logs", file}, {"logs", "t"}, {"tail", "t"}} {
		if out, _ := s.runPiped(args...); !strings.Contains(out, written+"\n") {
			t.Errorf("dewar %q into a pipe: %q", args, out)
		}
	}
}

func TestTasksWithAwkwardNamesAreAddressable(t *testing.T) {
	needs.Time(t)
	s := newShell(t)
	for _, name := range []string{"-f", "--", "a b", "100%2F", "*?[", "0", "é..", strings.Repeat("%", 200)} {
		file := s.writeTaskFile(fmt.Sprintf(`{name: %q, processes: [{name: %[1]q, cmdline: echo hello}]}`, name))
		for _, args := range [][]string{{"run", "--logs", file}, {"logs", "--", name, name}, {"tail", "--", name, name}} {
			if out, code := s.runPiped(args...); code != 0 || !strings.Contains(out, "hello\n") {
				t.Errorf("dewar %q for the task %q: status %d, output %q", args, name, code, out)
			}
		}
		if out, code := s.runPiped("rm", "--", name); code != 0 {
			t.Errorf("dewar rm %q: %s", name, out)
		}
	}
}

// The scheduler splits the lines of its token file at any Unicode space, and one bad line
// invalidates the whole file.
func TestInvalidTokenNames(t *testing.T) {
	s := newShell(t)
	for _, name := range []string{"", "a b", "a#", "a\u00a0b", "a\vb", "a\x1bb", "a\xffb"} {
		if out, code := s.runPiped("cluster", "token", name, "read"); code != cmdio.ExitUsage {
			t.Errorf("name %q: status %d, output %q", name, code, out)
		}
	}
}
