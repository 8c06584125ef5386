//go:build linux && cgo

package runtime

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// loopbackHostAddress is the address that Debian gives to the name of a host without a fixed one.
const loopbackHostAddress = "127.0.1.1"

// lookupTimeout limits how long an unresponsive name server delays the start of a run.
const lookupTimeout = 2 * time.Second

// editHosts returns the /etc/hosts of an image, in which the name that its processes see resolves.
// hosts and hostname are the host's.
func editHosts(hosts, hostname string, iso task.Isolation) string {
	name := cmp.Or(iso.Hostname, hostname)
	switch {
	case iso.Network == task.NetworkPrivate:
		return container.Address + " " + name + "\n" + hosts
	case name != hostname:
		return loopbackHostAddress + " " + name + "\n" + hosts
	}
	resolver, ownAddress := &net.Resolver{PreferGo: true}, routedAddress
	if iso.Network != task.NetworkHost { // the run cannot use DNS either
		resolver.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
		ownAddress = func() string { return loopbackHostAddress }
	}
	address := fallbackAddress(name, resolver, ownAddress)
	if address == "" {
		return hosts
	}
	return strings.TrimSuffix(hosts, "\n") + "\n" + address + " " + name + "\n"
}

// fallbackAddress returns an address for the host's name, or "" if /etc/hosts or DNS has one. The
// host itself may rely on a module such as nss-myhostname, which images lack.
//
// An entry in /etc/hosts shadows DNS for the whole run, and servers advertise its address. If DNS
// gives no answer, it may still know the name, so the address must be one that other hosts can reach.
func fallbackAddress(name string, resolver *net.Resolver, ownAddress func() string) string {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	_, err := resolver.LookupHost(ctx, name)
	if err == nil {
		return ""
	}
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsNotFound {
		return loopbackHostAddress
	}
	return ownAddress()
}

// routedAddress returns the source address of the default route, or else loopbackHostAddress.
func routedAddress() string {
	// Connecting a UDP socket selects the default route, and sends nothing. The addresses are
	// reserved for documentation.
	for _, remote := range []string{"198.51.100.1:9", "[2001:db8::1]:9"} {
		if conn, err := net.Dial("udp", remote); err == nil {
			defer conn.Close()
			return conn.LocalAddr().(*net.UDPAddr).IP.String()
		}
	}
	return loopbackHostAddress
}
