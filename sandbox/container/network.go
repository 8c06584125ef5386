package container

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// Addresses in a private network. They are link-local, so they hide no machine that has a route.
const (
	Address = "169.254.1.2" // the task's
	Gateway = "169.254.1.1" // it also leads to the machine's first name server
)

// atNetworkSocket calls use with a name of the task's network.sock that is short enough for an address.
func atNetworkSocket(taskDir string, use func(path string) error) error {
	dir, err := os.Open(taskDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	return use(fmt.Sprintf("/proc/self/fd/%d/network.sock", dir.Fd()))
}

// ListenForRuns is the supervisor's side of AwaitNetwork.
func ListenForRuns(taskDir string) (net.Listener, error) {
	var l *net.UnixListener
	err := atNetworkSocket(taskDir, func(path string) (err error) {
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if l, err = net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"}); err != nil {
			return err
		}
		l.SetUnlinkOnClose(false)
		if err := os.Chmod(path, 0o600); err != nil {
			return errors.Join(err, l.Close())
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("listen for runs that need the task's network: %w", err)
	}
	return l, nil
}

// AwaitNetwork asks the supervisor to connect the task's private network, and returns when it has.
// If the supervisor has died, it asks the next one.
func AwaitNetwork(taskDir string) error {
	const patience, pause = 2 * time.Minute, 100 * time.Millisecond
	for end := time.Now().Add(patience); ; time.Sleep(pause) {
		var line string
		err := atNetworkSocket(taskDir, func(path string) error {
			c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path, Net: "unix"})
			if err != nil {
				return err
			}
			defer c.Close()
			if err = c.SetDeadline(end); err == nil {
				line, err = bufio.NewReader(c).ReadString('\n')
			}
			return err
		})
		switch {
		case err == nil && line == "\n":
			return nil
		case err == nil:
			return errors.New("connect its network: " + strings.TrimSpace(line))
		case time.Now().After(end):
			return fmt.Errorf("connect its network: no supervisor answers: %w", err)
		}
	}
}
