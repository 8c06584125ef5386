package cli

import (
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// The live view prints a last line that has no newline, and leaves a redirected stderr to its file.
func TestSimpleRunOnTerminal(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	errFile := filepath.Join(s.dir, "stderr")
	const script = `"$0" simplerun -- 'echo first; echo aside >&2; printf unterminated' 2>"$1"`
	p := startOnTerminal(t, s.env, "/bin/sh", "-c", script, programs.Path(t, "dewar"), errFile)
	if code := p.wait(); code != 0 {
		t.Errorf("exit status %d", code)
	}
	if got := p.output(); !strings.Contains(got, "first") || !strings.Contains(got, "unterminated") {
		t.Errorf("the terminal shows %q", got)
	}
	if got, err := os.ReadFile(errFile); !strings.HasSuffix(string(got), "\naside\n") {
		t.Errorf("stderr has %q, %v", got, err)
	}
}

// A task that 0.15 has started writes to the console, and can still be attached to.
func TestSimpleRunAttachesToReleasedTask(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	s := newShell(t)
	args := []string{"--task-id", "t", "--", "until test -e go; do echo row; sleep 0.05; done; echo last"}
	released := exec.Command(programs.Version(15).Program(t, "dewar"), append([]string{"simplerun", "--detach"}, args...)...)
	released.Env = append(os.Environ(), s.env...)
	if out, err := released.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { s.runPiped("kill", "--now", "t") })
	p := s.start(append([]string{"simplerun"}, args...)...)
	p.waitForOutput("row")
	if err := os.WriteFile(filepath.Join(s.dir, "tasks/t/sandbox/go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if code := p.wait(); code != 0 || !strings.Contains(p.output(), "last") {
		t.Errorf("exit status %d, output %q", code, p.output())
	}
}

// BenchmarkSimpleRunOutput alternately passes 1 GB through "dewar simplerun" and through "tee FILE". The memory
// is the peak of dewar, or of this program when it has started that, whichever is higher.
func BenchmarkSimpleRunOutput(b *testing.B) {
	const size = 1e9
	dir := b.TempDir()
	input, err := os.Create(filepath.Join(dir, "input"))
	if err != nil {
		b.Fatal(err)
	}
	defer input.Close()
	want := crc32.NewIEEE()
	if _, err := io.CopyN(io.MultiWriter(input, want), rand.NewChaCha8([32]byte{}), size); err != nil {
		b.Fatal(err)
	}
	copied := filepath.Join(dir, "copy")
	measure := func(cmd *exec.Cmd) time.Duration {
		got := crc32.NewIEEE()
		cmd.Stdout = got
		start := time.Now()
		err := cmd.Run()
		elapsed := time.Since(start)
		if err != nil || got.Sum32() != want.Sum32() {
			b.Fatalf("%v: %v; checksum %x, want %x", cmd, err, got.Sum32(), want.Sum32())
		}
		if err := os.RemoveAll(copied); err != nil {
			b.Fatal(err)
		}
		return elapsed
	}
	var tee, simplerun time.Duration
	var peakKB int64
	for b.Loop() {
		tee += measure(exec.Command("sh", "-c", `cat "$0" | tee "$1"`, input.Name(), copied))
		cmd := exec.Command(programs.Path(b, "dewar"), "--root", copied, "simplerun", "--", "cat", input.Name())
		simplerun += measure(cmd)
		peakKB = max(peakKB, cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	}
	b.ReportMetric(tee.Seconds()/float64(b.N), "tee-s")
	b.ReportMetric(simplerun.Seconds()/float64(b.N), "simplerun-s")
	b.ReportMetric(float64(simplerun)/float64(tee), "ratio")
	b.ReportMetric(float64(peakKB)/1000, "peak-MB")
}
