package checkkind

import (
	"cmp"
	"fmt"
	"net"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Target is what a check probes.
type Target struct {
	// Port is nil unless the check connects to a server. It is empty if that has a Unix socket.
	Port *task.Port

	// Description is for people: "HTTP GET /health on localhost:http". It is empty if the check runs a
	// command, which describes itself.
	Description string
}

// TargetOf returns the target of a valid check.
func TargetOf(c *task.Check) Target {
	switch {
	case c.HTTP != nil:
		protocol := "HTTP"
		if c.HTTP.TLS != nil {
			protocol = "HTTPS"
		}
		server := address(c.HTTP.Host, c.HTTP.Port, c.HTTP.Socket)
		return Target{Port: &c.HTTP.Port, Description: fmt.Sprintf("%s %s %s on %s", protocol, c.HTTP.Method, c.HTTP.Endpoint, server)}
	case c.TCP != nil:
		return Target{Port: &c.TCP.Port, Description: "TCP " + address(c.TCP.Host, c.TCP.Port, c.TCP.Socket)}
	case c.GRPC != nil:
		server := address(c.GRPC.Host, c.GRPC.Port, "")
		return Target{Port: &c.GRPC.Port, Description: strings.TrimSpace("gRPC " + server + " " + c.GRPC.Service)}
	case c.File != nil:
		return Target{Description: "file " + c.File.Path}
	case c.Notify != nil:
		return Target{Description: "sd_notify"}
	}
	return Target{}
}

// Connects reports whether a check connects to a server, on a port or a Unix socket.
func Connects(c task.Check) bool { return TargetOf(&c).Port != nil }

func address(host string, port task.Port, socket string) string {
	return cmp.Or(socket, net.JoinHostPort(cmp.Or(host, "localhost"), string(port)))
}
