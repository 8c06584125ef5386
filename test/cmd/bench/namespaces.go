package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/hostinfo"
)

// command returns the command that runs c in new mount, network and PID namespaces. Nothing in them
// can reach another host, and all their processes and mounts end with the command.
func (c contestant) command(self string) (*exec.Cmd, error) {
	arg, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self, "cluster", string(arg))
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.Dir, "TMPDIR=" + c.Dir} // without the user's addresses and tokens
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID | syscall.CLONE_NEWNET,
		Unshareflags: syscall.CLONE_NEWNS, // with private mounts
		Pdeathsig:    syscall.SIGKILL,
	}
	return cmd, nil
}

// checkNamespaces returns an error unless this process has other mount, network and PID namespaces
// than its parent, and only a loopback interface. It requires the parent's /proc.
func checkNamespaces() error {
	parent := hostinfo.Field("/proc/self/status", "PPid")
	for _, kind := range []string{"mnt", "net", "pid"} {
		own, ownErr := os.Readlink("/proc/self/ns/" + kind)
		parents, parentErr := os.Readlink("/proc/" + parent + "/ns/" + kind)
		if err := errors.Join(ownErr, parentErr); err != nil {
			return fmt.Errorf("verify the namespaces: %w", err)
		}
		if own == parents {
			return fmt.Errorf("a cluster requires a new %s namespace", kind)
		}
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("verify the namespaces: %w", err)
	}
	return checkOnlyLoopback(interfaces)
}

func checkOnlyLoopback(interfaces []net.Interface) error {
	for _, i := range interfaces {
		if i.Flags&net.FlagLoopback == 0 {
			return fmt.Errorf("the network namespace has the interface %s; only loopback is allowed", i.Name)
		}
	}
	return nil
}

// setUpNamespaces mounts the PID namespace's /proc and enables the loopback interface.
func setUpNamespaces() error {
	if err := unix.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
}
