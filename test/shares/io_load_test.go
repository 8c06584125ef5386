package shares

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/wait"
)

// The test binary is also the workload of the I/O tests: BINARY ioLoadCommand KIND PIDFILE.
const ioLoadCommand = "io-load"

// The kinds of workloads. All use direct I/O on a file in the sandbox.
const (
	reader     = "reader"     // reads a block every 25 ms
	writer     = "writer"     // writes a block every 25 ms
	busyReader = "busyReader" // keeps the disk busy
)

const blockSize = 64 << 10

func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == ioLoadCommand {
		log.Fatal(runIOLoad(os.Args[2], os.Args[3]))
	}
	os.Exit(m.Run())
}

// runIOLoad runs a workload until it fails or five minutes have passed.
func runIOLoad(kind, pidFile string) error {
	file, err := os.OpenFile(filepath.Base(pidFile)+".data", os.O_RDWR|os.O_CREATE|unix.O_DIRECT, 0o600)
	if err != nil {
		return err
	}
	block, err := unix.Mmap(-1, 0, blockSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON) // aligned
	if err != nil {
		return err
	}
	if _, err := file.WriteAt(block, 0); err != nil {
		return err
	}
	transfer, threads, pause := file.ReadAt, 1, 25*time.Millisecond
	switch kind {
	case writer:
		transfer = file.WriteAt
	case busyReader:
		threads = 2
		pause = 0
	}
	failed := make(chan error)
	for range threads {
		go func() {
			for {
				if _, err := transfer(block, 0); err != nil {
					failed <- err
				}
				time.Sleep(pause)
			}
		}()
	}
	if err := os.WriteFile(pidFile, []byte(strconv.Itoa(os.Getpid())), 0o644); err != nil {
		return err
	}
	select {
	case err := <-failed:
		return err
	case <-time.After(5 * time.Minute):
		return errors.New("the test has not stopped this workload")
	}
}

// ioLoads is a set of named workloads.
type ioLoads struct {
	t   *testing.T
	dir string // has a file with the pid of each
}

func newIOLoads(t *testing.T) ioLoads { return ioLoads{t: t, dir: t.TempDir()} }

// process returns the name and cmdline fields of a process that runs a workload. The workload is a
// child of the main process.
func (l ioLoads) process(name, kind string) string {
	l.t.Helper()
	self, err := os.Executable()
	if err != nil {
		l.t.Fatal(err)
	}
	return fmt.Sprintf("name: %s, cmdline: '%s %s %s %s; exit'", name, self, ioLoadCommand, kind, filepath.Join(l.dir, name))
}

// readProc waits until a process has written its pid, and returns one of its files in /proc.
func (l ioLoads) readProc(name, file string) string {
	l.t.Helper()
	var pid []byte
	wait.Until(l.t, name+" to start", func() bool {
		pid, _ = os.ReadFile(filepath.Join(l.dir, name))
		return len(pid) > 0
	})
	content, err := os.ReadFile(filepath.Join("/proc", strings.TrimSpace(string(pid)), file))
	if err != nil {
		l.t.Fatalf("%s: %v", name, err)
	}
	return string(content)
}

// transferred returns the bytes that the named workloads have read and written so far.
func (l ioLoads) transferred(names ...string) (sum float64) {
	l.t.Helper()
	for _, name := range names {
		var read, written float64
		if _, err := fmt.Sscanf(l.readProc(name, "io"), "rchar: %f\nwchar: %f", &read, &written); err != nil {
			l.t.Fatal(err)
		}
		sum += read + written
	}
	return sum
}

// rateLimit is the rate in bytes per second that the tests set as 128KB.
const rateLimit = 128 << 10

// maxSamples allows for a change that takes effect during the first measurements.
const maxSamples = 3

// checkLimited checks that each group of workloads, such as "a+b", makes progress at no more than
// rateLimit, while the workload free exceeds it.
func (l ioLoads) checkLimited(free string, groups ...string) {
	l.t.Helper()
	var wrong []string
	for range maxSamples {
		if wrong = l.findUnlimited(free, groups); len(wrong) == 0 {
			return
		}
	}
	l.t.Errorf("%v did not run at 128 KB/s", wrong)
}

// findUnlimited is one measurement of checkLimited. It returns the groups that failed it.
func (l ioLoads) findUnlimited(free string, groups []string) (wrong []string) {
	l.t.Helper()
	sample := func() map[string]float64 {
		bytes := map[string]float64{free: l.transferred(free)}
		for _, group := range groups {
			bytes[group] = l.transferred(strings.Split(group, "+")...)
		}
		return bytes
	}
	sample() // all must be running
	start := time.Now()
	before := sample()
	var after map[string]float64
	var elapsed, allowed float64
	wait.Until(l.t, free+" to exceed the limit", func() bool {
		time.Sleep(100 * time.Millisecond) // in a guest, sampling competes with the workloads
		after = sample()
		elapsed = time.Since(start).Seconds()
		allowed = 1.1*rateLimit*elapsed + 2*blockSize
		return elapsed >= 2 && after[free]-before[free] > 1.5*allowed
	})
	for _, group := range append(groups, free) {
		got := after[group] - before[group]
		l.t.Logf("%s: %.0f KB/s", group, got/elapsed/1024)
		if group != free && (got == 0 || got > allowed) {
			wrong = append(wrong, group)
		}
	}
	return wrong
}

// checkFaster checks that workload a reads at least three times as much as b.
func (l ioLoads) checkFaster(a, b string) {
	l.t.Helper()
	var gotA, gotB float64
	for range maxSamples {
		l.transferred(a, b) // both must be running
		startA := l.transferred(a)
		startB := l.transferred(b)
		wait.Until(l.t, "the workloads to read", func() bool {
			gotA = (l.transferred(a) - startA) / blockSize
			gotB = (l.transferred(b) - startB) / blockSize
			return gotA+gotB >= 120
		})
		l.t.Logf("%s read %.0f blocks, %s %.0f", a, gotA, b, gotB)
		if gotA >= 3*gotB {
			return
		}
	}
	l.t.Errorf("%s did not read three times as much as %s", a, b)
}
