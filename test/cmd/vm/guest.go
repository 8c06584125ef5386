package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/wait"
)

// runInit is the guest's init process. It never returns, because the kernel panics if init
// exits.
func runInit() {
	port, err := connectToHost()
	if err != nil {
		abort(err)
	}
	runAndReport(port, runJob)
	for {
		time.Sleep(time.Hour)
	}
}

// runAndReport runs work and sends its result to the host, which then stops the guest.
func runAndReport(port *os.File, work func(*frameWriter) (int, error)) {
	frames := &frameWriter{w: port}
	res := result{}
	var err error
	if res.Status, err = work(frames); err != nil {
		res = result{Status: statusBroken, Error: err.Error()}
	}
	data, err := json.Marshal(res)
	if err == nil {
		err = frames.write(frameResult, data)
	}
	if err != nil {
		abort(err)
	}
}

// abort prints the error on the console and stops the guest.
func abort(err error) {
	fmt.Fprintf(os.Stderr, "%s%v\n", consolePrefix, err)
	err = unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
	panic(err)
}

// connectToHost loads the kernel modules and opens the serial port.
func connectToHost() (*os.File, error) {
	for _, m := range []mount{
		{"proc", "/proc", "proc", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC, ""},
		{"sysfs", "/sys", "sysfs", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC, ""},
		{"devtmpfs", "/dev", "devtmpfs", unix.MS_NOSUID, ""},
	} {
		if err := m.apply(); err != nil {
			return nil, err
		}
	}
	j, err := readJob(jobFile)
	if err != nil {
		return nil, err
	}
	for _, name := range j.Modules {
		if err := loadModule(filepath.Join(moduleDir, name)); err != nil {
			return nil, err
		}
	}
	return openPort()
}

func readJob(path string) (j job, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return j, err
	}
	return j, json.Unmarshal(text, &j)
}

func loadModule(path string) (err error) {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := unix.FinitModule(int(f.Fd()), "", 0); err != nil && err != unix.EEXIST {
		return fmt.Errorf("load module %s: %w", filepath.Base(path), err)
	}
	return nil
}

// openPort waits for the port, which its driver discovers only after the module is loaded.
func openPort() (*os.File, error) {
	var device string
	found := wait.Poll(wait.DefaultTimeout, func() bool {
		device = findPort()
		return device != ""
	})
	if !found {
		return nil, errors.New("timed out waiting for the serial port to the host")
	}
	return os.OpenFile(device, os.O_WRONLY, 0)
}

// findPort returns the path of the port's device, or "".
func findPort() string {
	names, _ := filepath.Glob("/sys/class/virtio-ports/*/name") // the pattern is valid
	for _, name := range names {
		if text, err := os.ReadFile(name); err == nil && strings.TrimSpace(string(text)) == portName {
			return filepath.Join("/dev", filepath.Base(filepath.Dir(name)))
		}
	}
	return ""
}

// runJob sets up the root file system, runs the command and returns its exit status.
func runJob(frames *frameWriter) (int, error) {
	j, err := readJob(jobFile)
	if err != nil {
		return 0, err
	}
	program, err := os.ReadFile(initProgram)
	if err != nil {
		return 0, err
	}
	if err := enterRoot(j); err != nil {
		return 0, err
	}
	if err := unix.Sethostname([]byte("vm")); err != nil {
		return 0, fmt.Errorf("set the hostname: %w", err)
	}
	if err := loopbackUp(); err != nil {
		return 0, err
	}
	if j.Systemd {
		return 0, execSystemd(j, program)
	}
	own, err := mountCgroups(j)
	if err != nil {
		return 0, err
	}
	return j.run(own, frames)
}

// loopbackUp makes 127.0.0.1 reachable.
func loopbackUp() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("bring up loopback: %w", err)
	}
	req, err := unix.NewIfreq("lo")
	if err == nil {
		req.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
		err = unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, req)
	}
	if err = errors.Join(err, unix.Close(fd)); err != nil {
		return fmt.Errorf("bring up loopback: %w", err)
	}
	return nil
}

// shellStatus returns the exit status that a shell would report for a process.
func shellStatus(w syscall.WaitStatus) int {
	if w.Signaled() {
		return 128 + int(w.Signal())
	}
	return w.ExitStatus()
}
