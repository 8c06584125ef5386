package launch

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// portRanges are the ranges from which ports are allocated. They avoid the kernel's default
// ephemeral range, the ports that Mesos offers by default, and Kubernetes node ports.
var portRanges = []portRange{{20000, 29999}, {61000, 65535}}

// portRange includes both of its ends.
type portRange struct{ first, last int }

// FreePorts allocates a free TCP port for each name. All ports stay bound until the last is
// allocated, so they are distinct. They are then released, and another program may take one
// before the task binds it.
func FreePorts(names []string) (map[string]int, error) {
	ports := make(map[string]int, len(names))
	excluded := append(reservedPorts(), ephemeralPorts())
	for _, name := range names {
		fd, port, err := bindOutside(excluded...)
		if err != nil {
			return nil, fmt.Errorf("allocate port %q: %w", name, err)
		}
		defer unix.Close(fd)
		ports[name] = port
	}
	return ports, nil
}

// ephemeralPorts returns the range from which the kernel picks the ports of outgoing connections.
// Such a connection could take a task's port whenever the task is not listening.
func ephemeralPorts() portRange {
	r := portRange{32768, 60999}
	if text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range"); err == nil {
		_, _ = fmt.Sscan(string(text), &r.first, &r.last) // the default is a good guess
	}
	return r
}

// reservedPorts returns the ports that the administrator has excluded from automatic allocation.
func reservedPorts() []portRange {
	f, err := os.Open("/proc/sys/net/ipv4/ip_local_reserved_ports")
	if err != nil {
		return nil // the kernel has no such setting
	}
	defer f.Close()
	text := make([]byte, 256<<10) // enough for any list, because a second read returns nothing
	size, _ := f.Read(text)       // 0 after an error
	var ranges []portRange
	for item := range strings.SplitSeq(string(text[:size]), ",") {
		var r portRange
		if n, _ := fmt.Sscanf(item, "%d-%d", &r.first, &r.last); n > 0 { // a single port has no second number
			r.last = max(r.first, r.last)
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// bindOutside binds a random port of portRanges outside the excluded ranges. If it finds none, the
// kernel chooses an ephemeral port that is not reserved.
func bindOutside(excluded ...portRange) (fd, port int, err error) {
	const maxAttempts = 1000
	for range maxAttempts {
		port := rand.IntN(1 << 16)
		contains := func(r portRange) bool { return r.first <= port && port <= r.last }
		if slices.ContainsFunc(excluded, contains) || !slices.ContainsFunc(portRanges, contains) {
			continue
		}
		if fd, port, err := bindPort(port); err == nil {
			return fd, port, nil
		}
	}
	return bindPort(0)
}

// bindPort binds a port on IPv4 and, if the host supports it, on IPv6. Zero means any free port.
func bindPort(port int) (fd, bound int, err error) {
	fd, err = unix.Socket(unix.AF_INET6, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err == nil {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0)
		if err == nil {
			err = unix.Bind(fd, &unix.SockaddrInet6{Port: port})
		}
		if err == nil {
			return boundPort(fd)
		}
		unix.Close(fd)
		if err == unix.EADDRINUSE && port != 0 {
			return 0, 0, err
		}
	}
	fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, 0, err
	}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Port: port}); err != nil {
		unix.Close(fd)
		return 0, 0, err
	}
	return boundPort(fd)
}

// boundPort returns fd and the port it is bound to. It closes fd on error.
func boundPort(fd int) (int, int, error) {
	addr, err := unix.Getsockname(fd)
	if err != nil {
		unix.Close(fd)
		return 0, 0, err
	}
	switch addr := addr.(type) {
	case *unix.SockaddrInet6:
		return fd, addr.Port, nil
	case *unix.SockaddrInet4:
		return fd, addr.Port, nil
	}
	unix.Close(fd)
	return 0, 0, fmt.Errorf("unexpected socket address type %T", addr)
}

// portInUse reports whether a socket listens on a TCP port, at any address. Connections in
// TIME_WAIT do not count.
func portInUse(port int) bool {
	for family, addr := range map[int]unix.Sockaddr{unix.AF_INET: &unix.SockaddrInet4{Port: port}, unix.AF_INET6: &unix.SockaddrInet6{Port: port}} {
		fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			continue // the host lacks this address family
		}
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
		if err == nil {
			err = unix.Bind(fd, addr)
		}
		unix.Close(fd)
		if err == unix.EADDRINUSE {
			return true
		}
	}
	return false
}
