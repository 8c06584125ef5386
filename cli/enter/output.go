package enter

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// outputPipe stands between an isolated command and one of the caller's streams.
//
// Many programs in images open /dev/stdout, which requires permission for the file behind it.
// dewar-container therefore makes the command's user the owner of its stdout and stderr. The caller's
// own file or pipe must keep its owner, so the command gets a separate pipe.
type outputPipe struct {
	r, w   *os.File
	dst    *os.File
	copied chan error // receives the result of copy
}

// pipeOutput replaces the command's stdout and stderr with outputPipes. If both are the same file,
// they share a pipe, which keeps their order.
func (c *command) pipeOutput() (err error) {
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE) // it is for the command; see copy
	outInfo, outErr := c.stdio.Out.Stat()
	errInfo, errErr := c.stdio.Err.Stat()
	if err := errors.Join(outErr, errErr); err != nil {
		return err
	}
	c.cmd.Stdout, err = c.pipeTo(c.stdio.Out, outInfo)
	if err != nil {
		return err
	}
	if os.SameFile(outInfo, errInfo) {
		c.cmd.Stderr = c.cmd.Stdout
		return nil
	}
	c.cmd.Stderr, err = c.pipeTo(c.stdio.Err, errInfo)
	return err
}

// pipeTo returns the file to which the command writes the output for dst. A device, such as a
// terminal, is returned unchanged, because dewar-container leaves its owner alone.
func (c *command) pipeTo(dst *os.File, info fs.FileInfo) (*os.File, error) {
	if info.Mode()&fs.ModeDevice != 0 {
		return dst, nil
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create a pipe for the command's output: %w", err)
	}
	p := &outputPipe{r: r, w: w, dst: dst, copied: make(chan error, 1)}
	go func() { p.copied <- p.copy() }()
	c.pipes = append(c.pipes, p)
	return w, nil
}

// flushOutput waits until everything that the command wrote has reached the caller's streams. The
// command must have exited. If timeout is not nil, it can end the wait, and the rest is dropped.
func (c *command) flushOutput(timeout <-chan time.Time) error {
	for _, p := range c.pipes {
		p.w.Close()
		_ = p.r.SetReadDeadline(time.Now()) // copy may have closed it
	}
	for _, p := range c.pipes {
		select {
		case err := <-p.copied:
			if err != nil && !errors.Is(err, syscall.EPIPE) {
				return fmt.Errorf("copy the command's output: %w", err)
			}
		case <-timeout:
			return nil
		}
	}
	return nil
}

// copy copies the output until the read deadline reports that the command has exited, and then what
// is still in the pipe. After a write error it closes the pipe, so that the command gets SIGPIPE.
func (p *outputPipe) copy() error {
	defer p.r.Close()
	_, err := io.Copy(p.dst, p.r)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	if err := p.r.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	fd := int(p.r.Fd())
	unread, err := unix.IoctlGetInt(fd, unix.TIOCINQ)
	if err != nil {
		return err
	}
	if _, err := io.CopyN(p.dst, p.r, int64(unread)); err != nil {
		return err
	}
	state := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	if _, err := unix.Poll(state, 0); err == nil && state[0].Revents == unix.POLLHUP { // empty, and without writers
		return nil
	}
	return p.copyInBackground()
}

// copyInBackground starts a process that copies the output of whatever the command has left running,
// as after "server &". It outlives this program, and exits when the last writer has closed the pipe.
func (p *outputPipe) copyInBackground() error {
	cmd := exec.Command("/bin/cat")
	cmd.Dir = "/"
	cmd.Stdin = p.r
	cmd.Stdout = p.dst
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd.Start()
}
