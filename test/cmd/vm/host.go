package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// consolePrefix marks the messages that the guest's init prints on the console if it cannot use
// the serial port.
const consolePrefix = "dewar-vm: "

// boot starts a guest, streams the command's output, and returns its exit status. No process of
// the guest is left when it returns.
func boot(ctx context.Context, m machine, initramfs func(io.Writer) error, out, errs io.Writer) (status int, err error) {
	in := &instance{}
	defer func() { err = errors.Join(err, in.close()) }()
	port, err := in.start(m, initramfs)
	if err != nil {
		return 0, err
	}
	stop := context.AfterFunc(ctx, in.kill)
	defer stop()
	res, err := copyFrames(port, out, errs)
	if err == nil && res.Error != "" {
		err = fmt.Errorf("in the guest: %s", res.Error)
	}
	if err == nil && m.Disk != "" { // the disk is consistent only after a clean shutdown
		_, err = io.Copy(io.Discard, port)
	}
	switch {
	case ctx.Err() != nil:
		return 0, in.withConsole(context.Cause(ctx))
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET):
		return 0, in.exitError()
	}
	return res.Status, err
}

// copyFrames copies the output frames to out and errs until it reads the result.
func copyFrames(port io.Reader, out, errs io.Writer) (res result, err error) {
	for {
		kind, data, err := readFrame(port)
		if err != nil {
			return res, err
		}
		switch kind {
		case frameOut:
			_, err = out.Write(data)
		case frameErr:
			_, err = errs.Write(data)
		case frameResult:
			return res, json.Unmarshal(data, &res)
		default:
			err = fmt.Errorf("unknown frame kind %q", kind)
		}
		if err != nil {
			return res, fmt.Errorf("copy the guest's output: %w", err)
		}
	}
}

// The required host programs and their Debian packages.
var (
	qemu      = struct{ name, pkg string }{"qemu-system-x86_64", "qemu-system-x86"}
	virtiofsd = struct{ name, pkg string }{"virtiofsd", "qemu-system-common (in newer releases virtiofsd)"}
)

// instance holds the host's processes and files of a running guest.
type instance struct {
	console *os.File
	open    []*os.File
	procs   []*exec.Cmd
}

// start starts qemu and virtiofsd, and returns the host's end of the serial port. It creates no
// named files.
func (in *instance) start(m machine, initramfs func(io.Writer) error) (*os.File, error) {
	console, err := in.createMemfd("console")
	if err != nil {
		return nil, err
	}
	// qemu opens the console again, and appends. The messages of virtiofsd must not overwrite that.
	if _, err := unix.FcntlInt(console.Fd(), unix.F_SETFL, unix.O_APPEND); err != nil {
		return nil, fmt.Errorf("append to the console: %w", err)
	}
	in.console = console
	initrd, err := in.createMemfd("initramfs")
	if err != nil {
		return nil, err
	}
	if err := initramfs(initrd); err != nil {
		return nil, fmt.Errorf("write the initramfs: %w", err)
	}
	hostEnd, qemuEnd, err := in.socketPair()
	if err != nil {
		return nil, err
	}
	root, err := in.serveRoot()
	if err != nil {
		return nil, err
	}
	program, err := findProgram(qemu.name, qemu.pkg)
	if err != nil {
		return nil, err
	}
	m.Console = "/proc/self/fd/3"
	m.Initramfs = "/proc/self/fd/4"
	m.Port = 5
	m.Root = 6
	if err := in.spawn(program, m.args(), console, initrd, qemuEnd, root); err != nil {
		return nil, err
	}
	return hostEnd, errors.Join(qemuEnd.Close(), root.Close())
}

// serveRoot starts virtiofsd for the host's root and returns a socket that is connected to it.
// virtiofsd accepts one connection and exits when that is closed.
func (in *instance) serveRoot() (*os.File, error) {
	program, err := findProgram(virtiofsd.name, virtiofsd.pkg)
	if err != nil {
		return nil, err
	}
	listener, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("create a socket: %w", err)
	}
	listening := in.track(listener, "virtiofsd's socket")
	if err := unix.Bind(listener, &unix.SockaddrUnix{}); err != nil { // autobind to an abstract address
		return nil, fmt.Errorf("bind a socket: %w", err)
	}
	if err := unix.Listen(listener, 1); err != nil {
		return nil, fmt.Errorf("listen on a socket: %w", err)
	}
	name, err := unix.Getsockname(listener)
	if err != nil {
		return nil, fmt.Errorf("get a socket's address: %w", err)
	}
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("create a socket: %w", err)
	}
	connected := in.track(fd, "root")
	if err := unix.Connect(fd, name); err != nil {
		return nil, fmt.Errorf("connect a socket: %w", err)
	}
	if err := in.spawn(program, virtiofsdArgs(program), listening); err != nil {
		return nil, err
	}
	return connected, listening.Close() // or qemu would wait forever if virtiofsd fails to start
}

// virtiofsdArgs returns the arguments for qemu's virtiofsd, or for its successor in Debian 13.
func virtiofsdArgs(program string) []string {
	args := []string{"--fd=3", "-o", "source=/", "-o", "sandbox=chroot", "-o", "cache=always", "-f"}
	// The successor shows the host's mount points as such, and the guest's overlay cannot cross them.
	const hideMounts = "--no-announce-submounts"
	help, _ := exec.Command(program, "--help").CombinedOutput() // a program that cannot run fails again in spawn
	if strings.Contains(string(help), hideMounts) {
		args = append(args, hideMounts)
	}
	return args
}

// spawn starts a process that is killed when this one exits. files become its descriptors from
// 3 on.
func (in *instance) spawn(program string, args []string, files ...*os.File) error {
	cmd := exec.Command(program, args...)
	cmd.ExtraFiles = files
	cmd.Stdout, cmd.Stderr = in.console, in.console
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", program, err)
	}
	in.procs = append(in.procs, cmd)
	return nil
}

func (in *instance) kill() {
	for _, p := range in.procs {
		// An error means that the process has already exited.
		_ = p.Process.Kill()
	}
}

// close kills the remaining processes, waits for them and closes the files.
func (in *instance) close() error {
	in.kill()
	var errs []error
	for _, p := range in.procs {
		var exit *exec.ExitError
		if err := p.Wait(); err != nil && !errors.As(err, &exit) {
			errs = append(errs, err)
		}
	}
	for _, f := range in.open {
		if err := f.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (in *instance) track(fd int, name string) *os.File {
	f := os.NewFile(uintptr(fd), name)
	in.open = append(in.open, f)
	return f
}

// createMemfd creates an anonymous in-memory file.
func (in *instance) createMemfd(name string) (*os.File, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create a memfd: %w", err)
	}
	return in.track(fd, name), nil
}

func (in *instance) socketPair() (hostEnd, qemuEnd *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("create a socket pair: %w", err)
	}
	return in.track(fds[0], "port"), in.track(fds[1], "qemu's port"), nil
}

// withConsole adds the end of the guest's console, if any, to an error. It is the only evidence
// from a guest that hangs.
func (in *instance) withConsole(err error) error {
	text, readErr := os.ReadFile(fmt.Sprintf("/proc/self/fd/%d", in.console.Fd()))
	last := tail(strings.ReplaceAll(string(text), "\r", ""), 30)
	if readErr != nil || last == "" {
		return err
	}
	return fmt.Errorf("%w; the guest's console:\n%s", err, last)
}

// exitError returns the reason, from the console, why a guest exited without a result.
func (in *instance) exitError() error {
	text, err := os.ReadFile(fmt.Sprintf("/proc/self/fd/%d", in.console.Fd()))
	if err != nil {
		return err
	}
	return errors.New(exitReason(string(text)))
}

var panicLine = regexp.MustCompile(`(?m)Kernel panic - not syncing: (.*)$`)

// exitReason extracts the reason for a guest's exit from its console output.
func exitReason(console string) string {
	console = strings.ReplaceAll(console, "\r", "")
	if m := panicLine.FindStringSubmatch(console); m != nil {
		return "the guest's kernel panicked: " + m[1]
	}
	if _, line, ok := strings.Cut(console, consolePrefix); ok {
		line, _, _ = strings.Cut(line, "\n")
		return "in the guest: " + line
	}
	return "the guest exited without a result; its console:\n" + tail(console, 30)
}

// tail returns the last n lines of text.
func tail(text string, n int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
