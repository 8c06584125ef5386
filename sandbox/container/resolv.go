package container

import (
	"net/netip"
	"strings"
)

// ResolvConf is the path of the resolver's configuration, resolv.conf(5).
const ResolvConf = "/etc/resolv.conf"

// NameServer6 is the address in a private network that forwards to a name server at the host's ::1.
const NameServer6 = "fd64:6577:6172::53"

// DNSForwardAddress returns the address in a private network that must forward to a name server on
// the host's loopback, given the host's resolv.conf: Gateway, NameServer6, or "" for none. pasta
// forwards only to the first server of an address family. Other servers are queried directly, and
// must not be forwarded to: old versions of pasta would change the source of all their responses.
//
// Only queries over UDP are forwarded.
func DNSForwardAddress(conf string) string {
	var first4, first6 netip.Addr
	for line := range strings.Lines(conf) {
		switch server := parseNameServer(line); {
		case server.Is4() && !first4.IsValid():
			first4 = server
		case server.Is6() && !first6.IsValid():
			first6 = server
		}
	}
	switch {
	case isLocal(first4), !first4.IsValid() && !first6.IsValid(): // the default server is 127.0.0.1
		return Gateway
	case isLocal(first6):
		return NameServer6
	}
	return ""
}

// PrivateResolvConf returns the host's resolv.conf as a private network needs it: name servers on
// the host's loopback, such as systemd-resolved, are replaced with DNSForwardAddress.
func PrivateResolvConf(conf string) string {
	forward := ""
	if address := DNSForwardAddress(conf); address != "" {
		forward = "nameserver " + address + "\n"
	}
	var out strings.Builder
	for line := range strings.Lines(conf) {
		if isLocal(parseNameServer(line)) {
			line = forward
			forward = ""
		}
		out.WriteString(line)
	}
	return forward + out.String()
}

// parseNameServer returns the address in a nameserver line, or the zero Addr for any other line.
func parseNameServer(line string) netip.Addr {
	fields := strings.Fields(line)
	if len(fields) < 2 || fields[0] != "nameserver" {
		return netip.Addr{}
	}
	server, _ := netip.ParseAddr(fields[1]) // resolvers skip invalid lines too
	return server
}

func isLocal(server netip.Addr) bool { return server.IsLoopback() || server.IsUnspecified() }
