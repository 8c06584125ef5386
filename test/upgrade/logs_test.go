package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const (
	numLines = 400_000 // 2.6 MB
	trimNote = "[dewar: older output was discarded to stay within the task's disk limit]\n"
)

// firstNumber returns the first line of output. The others must count from there to numLines.
func firstNumber(t *testing.T, output string) int {
	t.Helper()
	first := numLines + 1 - strings.Count(output, "\n")
	want := first
	for line := range strings.Lines(output) {
		if line != strconv.Itoa(want)+"\n" {
			t.Fatalf("got the line %q, want %d", line, want)
		}
		want++
	}
	return first
}

// Only services discard output, and only near their disk limit.
func TestLogsAndDiskLimit(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	shim := programs.Path(t, "dewar-shim")
	const small, service = "resources: {disk: 1MB}", "restart: always"
	cases := []struct {
		name, task, process, before string
		trimmed, fails              bool
	}{
		{name: "service", task: small, process: service, trimmed: true},
		{name: "large rotation", task: small, process: service + ", logger: {mode: rotate}", trimmed: true},
		{name: "below the limit", task: "resources: {disk: 4MB}", process: service},
		{name: "warn", task: small + "\ndisk_action: warn", process: service},
		{name: "standard", task: small, process: service + ", logger: {mode: standard}", fails: true},
		{name: "batch", task: small, process: "restart: on-failure", fails: true},
		{name: "other files", task: small, process: service, before: "seq 200000 >data;", fails: true},
	}
	var tasks []*fixture
	for _, c := range cases { // all wait for their measurements at once
		file := fmt.Sprintf("%s\nprocesses: [{name: web, cmdline: '%s seq %d; exec sleep 600', %s}]", c.task, c.before, numLines, c.process)
		tasks = append(tasks, start(t, shim, programs.Path(t, "dewar-executor"), file))
	}
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			f := *tasks[i]
			f.TB = t
			if c.fails {
				wait.Until(t, "the task to fail", func() bool { return f.status().State == machine.Failed })
				if !strings.HasPrefix(f.dewar(0, "tail", "--lines", "1000000", "t", "web"), "1\n2\n") {
					t.Error("output was discarded")
				}
				return
			}
			var output string
			wait.Until(t, "a measurement of the logs", func() bool {
				usage, _, _ := sandbox.ReadDiskUsage(f.dir())
				if usage.Bytes < 500<<10 {
					return false
				}
				output = f.dewar(0, "tail", "--lines", "1000000", "t", "web")
				return strings.HasSuffix(output, fmt.Sprintln(numLines)) && (!c.trimmed || len(output) < 1<<20)
			})
			output, noted := strings.CutPrefix(output, trimNote)
			if first := firstNumber(t, output); noted != c.trimmed || (first > 1) != c.trimmed || len(output) < 500<<10 {
				t.Errorf("the log has %d bytes from line %d (note: %v)", len(output), first, noted)
			}
			if state := f.status().State; state != machine.Active {
				t.Errorf("the task is %s", state)
			}
		})
	}
}

// A follower gets every line of a log that is being trimmed, also from a shim that cannot rotate on
// request.
func TestFollowTrimmedLog(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	t.Run("current", func(t *testing.T) { followTrimmedLog(t, programs.Path(t, "dewar-shim")) })
	t.Run("0.6", func(t *testing.T) { followTrimmedLog(t, programs.Version(6).Dir(t)+"/dewar-shim") })
}

func followTrimmedLog(t *testing.T, shim string) {
	t.Parallel()
	f := start(t, shim, programs.Path(t, "dewar-executor"), `resources: {disk: 1MB}
processes:
  - name: web
    restart: always
    cmdline: |
      for i in {0..7}; do
        seq $((i * 50000 + 1)) $((i * 50000 + 50000))
        until tail -1 ../followed 2>&1 | grep -q " $((i * 50000 + 50000))$"; do sleep 0.1; done
        while ((i == 4)) && ! grep -qs discarded .logs/web/0/stdout.*; do sleep 0.5; done
      done
      exec sleep 600`)
	followed, err := os.Create(string(f.dir()) + "/followed")
	if err != nil {
		t.Fatal(err)
	}
	defer followed.Close()
	follower := exec.CommandContext(t.Context(), programs.Path(t, "dewar"), "--root", f.root, "logs", "-f", "--lines", "1000000", "t")
	follower.Stdout = followed
	if err := follower.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = follower.Wait() }) // the context has killed it
	var output []byte
	wait.Until(t, "the last line", func() bool {
		output, _ = os.ReadFile(followed.Name())
		return bytes.HasSuffix(output, fmt.Appendln(nil, numLines))
	})
	if first := firstNumber(t, strings.ReplaceAll(string(output), "web | ", "")); first != 1 {
		t.Errorf("the output starts with line %d", first)
	}
}

// startService starts a service with a disk limit, whose process web runs a script.
func startService(t *testing.T, disk, script string) *fixture {
	file := fmt.Sprintf("resources: {disk: %s}\nprocesses: [{name: web, restart: always, cmdline: %q}]", disk, script)
	return start(t, programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor"), file)
}

// waitForUsage waits for a measurement of more than from bytes and less than to.
func (f *fixture) waitForUsage(from, to int64) {
	f.Helper()
	wait.Until(f, fmt.Sprint("a disk usage between ", from, " and ", to), func() bool {
		usage, _, _ := sandbox.ReadDiskUsage(f.dir())
		return usage.Bytes > from && usage.Bytes < to
	})
}

// A program that keeps a log open, as "tail -f" does, gets all of it while nothing must be discarded.
func TestLogStaysInPlaceBelowLimit(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := startService(t, "4MB", fmt.Sprintf("exec 3<.logs/web/0/stdout; seq %d; until test -e ../read; do sleep 0.1; done; cat <&3 >../tmp; mv ../tmp ../shipped; exec sleep 600", numLines))
	f.waitForUsage(2500<<10, 4<<20)
	if err := os.WriteFile(string(f.dir())+"/read", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	var shipped []byte
	wait.Until(t, "the copy of the log", func() bool {
		shipped, _ = os.ReadFile(string(f.dir()) + "/shipped")
		return len(shipped) > 0
	})
	if first := firstNumber(t, string(shipped)); first != 1 {
		t.Errorf("the copy starts with line %d", first)
	}
}

func TestTrimmingKeepsEndOfCrashedRun(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := startService(t, "1MB", fmt.Sprintf("if mkdir ran 2>/dev/null; then { seq 12650; echo the cause; seq 500; } >&2; exit 1; fi; seq %d; exec sleep 600", numLines))
	var output string
	wait.Until(t, "the first run to be trimmed", func() bool {
		_, output = f.run("logs", "--run", "0", "t", "web")
		return strings.Contains(output, trimNote)
	})
	f.waitForUsage(500<<10, 1<<20)
	if output = f.dewar(0, "logs", "--run", "0", "t", "web"); !strings.Contains(output, "the cause\n") {
		t.Errorf("the cause is missing:\n%s", output)
	}
}

// The newest twentieth of the limit remains, and does not fail the service although it does not fit.
func TestTrimmingKeepsNewestOutput(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const limit = 4 << 20
	f := startService(t, "4MB", fmt.Sprintf("head -c %d /dev/zero >data; seq %d; exec sleep 600", limit*98/100, numLines))
	f.waitForUsage(limit, limit*11/10)
	var output string
	wait.Until(t, "the last line", func() bool {
		output = f.dewar(0, "tail", "--lines", "1000000", "t", "web")
		return strings.HasSuffix(output, fmt.Sprintln(numLines)) && len(output) < limit/10
	})
	if first := firstNumber(t, strings.TrimPrefix(output, trimNote)); len(output) < limit/20 {
		t.Errorf("the log has %d bytes from line %d", len(output), first)
	}
	if state := f.status().State; state != machine.Active {
		t.Errorf("the task is %s", state)
	}
}
