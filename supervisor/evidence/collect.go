package evidence

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"golang.org/x/sys/unix"
)

// ErrNoSpace indicates that the disk is too full for evidence.
var ErrNoSpace = errors.New("the disk is full")

// minFreeSpace is the free space in bytes required to collect evidence, so that evidence never
// fills the disk.
const minFreeSpace = 16 << 20

// Collect collects the bundle for c. ctx must have a deadline; Gather returns within about 100
// ms after ctx is done. Unreadable data is listed as missing in reason.txt. On error there is
// no bundle; the error wraps ErrNoSpace if the disk is too full.
func Collect(ctx context.Context, c Case) error {
	final := filepath.Join(string(c.Dir), c.Run.EvidenceDir(string(c.Trigger)))
	err := checkFreeSpace(c.Dir)
	if err == nil {
		err = c.writeBundle(ctx, final, final+".part")
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		err = fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return errors.Join(fmt.Errorf("collect evidence for %s: %w", c.Run, err), os.RemoveAll(final+".part"))
}

func checkFreeSpace(dir task.Dir) error {
	space, err := disk.ReadSpace(string(dir))
	if err != nil {
		return err
	}
	if space.Free < minFreeSpace {
		return fmt.Errorf("%w (%d KiB free, %d KiB required for evidence)", ErrNoSpace, space.Free>>10, minFreeSpace>>10)
	}
	return nil
}

// writeBundle writes the bundle in the directory part, replacing any leftovers of an
// interrupted attempt, and renames it to final.
func (c *Case) writeBundle(ctx context.Context, final, part string) error {
	if err := c.createDir(part); err != nil {
		return err
	}
	startTime := time.Now()
	err := writeLimited(filepath.Join(part, "groups.txt"), maxCgroupStatsSize, c.cgroupStats())
	if err == nil && c.CheckResults != nil {
		err = writeLimited(filepath.Join(part, "answers.json"), maxResultsSize, c.CheckResults)
	}
	if err != nil {
		return err
	}
	missing, err := c.collect(ctx, part)
	if err != nil {
		return err
	}
	if err := writeLimited(filepath.Join(part, "reason.txt"), 64<<10, c.summary(startTime, missing)); err != nil {
		return err
	}
	if err := os.RemoveAll(final); err != nil {
		return err
	}
	return os.Rename(part, final)
}

// createDir creates an empty directory that the run's user can read.
func (c *Case) createDir(part string) error {
	parent := filepath.Dir(part)
	if err := os.Mkdir(parent, 0o750); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	if err := allowRead(parent, c.UID); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(part), os.Mkdir(part, 0o750))
}

// collect reads process data in a child while running the capture command, and returns what is
// missing. The logs are read last, because many capture commands make the process write to its
// log.
func (c *Case) collect(ctx context.Context, part string) (missing []string, err error) {
	report := func(item string) {
		if item != "" {
			missing = append(missing, item)
		}
	}
	if c.Capture == nil {
		item, err := c.runChild(ctx, part, scopeAll)
		report(item)
		return missing, err
	}
	var captured string
	var captureErr error
	var capturing sync.WaitGroup
	capturing.Go(func() { captured, captureErr = c.capture(ctx, part) })
	item, err := c.runChild(ctx, part, scopeProcesses)
	capturing.Wait()
	report(item)
	report(captured)
	if err = errors.Join(err, captureErr); err != nil {
		return missing, err
	}
	item, err = c.runChild(ctx, part, scopeLogs)
	report(item)
	return missing, err
}

// capture runs the capture command. A failed command is reported as missing data rather than as
// an error.
func (c *Case) capture(ctx context.Context, part string) (missing string, err error) {
	w, err := newLimitedFile(filepath.Join(part, "capture.txt"), maxCaptureSize)
	if err != nil {
		return "", err
	}
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(-max(minLogTime, time.Until(deadline)/8)))
	defer cancel()
	captureErr := c.Capture(ctx, w)
	if err := w.close(); err != nil {
		return "", err
	}
	if captureErr != nil {
		return fmt.Sprintf("the capture command: %v", captureErr), nil
	}
	return "", nil
}

// minLogTime is the minimum time reserved for reading logs after the capture command's
// deadline. To allow for busy hosts, an eighth of the remaining time is reserved if that is
// longer.
const minLogTime = 2 * childMargin

// runChild runs the child until it exits or ctx is done.
func (c *Case) runChild(ctx context.Context, part string, item scope) (missing string, err error) {
	req := childRequest{Scope: item, OutputDir: part, Dir: c.Dir, Run: c.Run, UID: c.UID, Pid: c.Pid, Start: c.Start, Place: c.Place}
	if deadline, ok := ctx.Deadline(); ok {
		req.Timeout = max(0, time.Until(deadline)-childMargin)
	}
	argument, err := json.Marshal(req)
	if err != nil {
		return "", err
	}
	var stderr bytes.Buffer
	exited := make(chan error, 1)
	child, err := startChild(argument, exited)
	if err != nil {
		return string(item) + ": " + err.Error(), nil
	}
	defer child.stderr.Close()
	select {
	case err = <-exited:
	case <-ctx.Done():
		_ = child.cmd.Process.Kill() // fails only if the child has just exited
		select {
		case err = <-exited:
		case <-time.After(50 * time.Millisecond): // the child is stuck in the kernel
		}
		return fmt.Sprintf("some %s: timed out", item), nil
	}
	if _, e := child.stderr.Seek(0, io.SeekStart); e == nil {
		_, _ = io.Copy(&stderr, io.LimitReader(child.stderr, 4<<10)) // read as much as possible
	}
	message := strings.TrimRight(stderr.String(), "; \n")
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit) && exit.ExitCode() == exitNoSpace:
		return "", fmt.Errorf("%s: %w", message, syscall.ENOSPC)
	case err != nil:
		return fmt.Sprintf("some %s: %v: %s", item, err, message), nil
	}
	return message, nil
}

// childMargin is how long before the context's deadline the child must finish.
const childMargin = 150 * time.Millisecond

// childProcess is a process that collects evidence.
type childProcess struct {
	cmd    *exec.Cmd
	stderr *os.File
}

// startChild starts the child and later sends the result of Wait to exited. The kernel kills
// the child if this process dies. If a killed child does not die, nothing is sent; it holds
// none of our resources.
func startChild(argument []byte, exited chan<- error) (*childProcess, error) {
	fd, err := unix.MemfdCreate("evidence", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create the evidence collector's stderr: %w", err)
	}
	stderr := os.NewFile(uintptr(fd), "evidence")
	cmd := exec.Command("/proc/self/exe", ChildArgument, string(argument))
	cmd.Stderr = stderr
	cmd.Env = append(os.Environ(), "GOMAXPROCS=2")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the parent-death signal is sent when this thread exits
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			exited <- cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		return nil, errors.Join(fmt.Errorf("start the evidence collector: %w", err), stderr.Close())
	}
	return &childProcess{cmd, stderr}, nil
}

// summary returns the content of reason.txt.
func (c *Case) summary(startTime time.Time, missing []string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "run %d of %s: %s\n", c.Run.Run, c.Run.Process, c.Reason)
	fmt.Fprintf(&b, "collected %s in %s\n", startTime.UTC().Format(time.RFC3339Nano), time.Since(startTime).Round(time.Millisecond))
	fmt.Fprintf(&b, "omitted: environment variables, which may contain secrets\n")
	for _, item := range missing {
		fmt.Fprintf(&b, "missing: %s\n", item)
	}
	return b.Bytes()
}
