// Package ports reserves loopback ports for servers that tests start.
//
// Listening on port 0 and closing the listener is not enough: the kernel can give the port to
// another program before the server binds it, or while the server restarts. This package uses
// ports below the kernel's ephemeral range. It reserves each one among all test processes by
// binding an abstract Unix socket, which the kernel releases if the process dies.
package ports

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"syscall"
	"testing"
)

// The range excludes the kernel's ephemeral ports, those that "dewar local" offers to tasks, and
// those on which minimesos listens.
const (
	firstPort = 10000
	lastPort  = 19999
)

const maxAttempts = 1000

// Port returns a port that is free for TCP and UDP, and reserves it until the test ends.
func Port(tb testing.TB) int {
	tb.Helper()
	return Range(tb, 1)
}

// Address returns the loopback address of a new Port.
func Address(tb testing.TB) string {
	tb.Helper()
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(Port(tb)))
}

// Range is like Port for n consecutive ports, and returns the first.
func Range(tb testing.TB, n int) int {
	tb.Helper()
	first, release, err := Reserve(n)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(release)
	return first
}

// Reserve is like Range for callers that have no test. The ports stay reserved until release
// is called or becomes unreachable.
func Reserve(n int) (first int, release func(), err error) {
	for range maxAttempts {
		first = firstPort + rand.IntN(lastPort-firstPort+2-n)
		release, err = reserveRange(first, n)
		if err == nil {
			return first, release, nil
		}
	}
	return 0, nil, errors.Join(errors.New("no free ports"), err)
}

func reserveRange(first, n int) (release func(), err error) {
	var locks []io.Closer
	release = func() {
		for _, lock := range locks {
			lock.Close()
		}
	}
	for port := first; port < first+n; port++ {
		lock, err := net.ListenPacket("unixgram", "@dewar-test-port-"+strconv.Itoa(port))
		if err == nil {
			locks = append(locks, lock)
			err = checkFree(port)
		}
		if err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}

// checkFree returns an error if a TCP or UDP socket is bound to the port.
func checkFree(port int) error {
	// A child that is forked meanwhile would keep the socket bound until it executes.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for _, kind := range []int{syscall.SOCK_STREAM, syscall.SOCK_DGRAM} {
		fd, err := syscall.Socket(syscall.AF_INET, kind|syscall.SOCK_CLOEXEC, 0)
		if err != nil {
			return fmt.Errorf("create socket: %w", err)
		}
		err = syscall.Bind(fd, &syscall.SockaddrInet4{Port: port})
		syscall.Close(fd)
		if err != nil {
			return fmt.Errorf("bind port %d: %w", port, err)
		}
	}
	return nil
}
