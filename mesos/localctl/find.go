package localctl

import (
	"net"
	"strings"
)

// LocateCommand requests the address of the cluster's scheduler and the cluster's directory,
// separated by a space.
const LocateCommand = "locate"

// Cluster describes a local cluster of the current user.
type Cluster struct {
	Address string // host:port at which its scheduler listens
	Dir     string // contains the directories of all its agents
}

// Find returns the current user's local cluster whose scheduler is at address (host:port), or nil.
// It does not contact the scheduler, so no scheduler can pass itself off as a local one.
func Find(address string) *Cluster {
	result, sameUser := query(address, LocateCommand)
	listen, dir, _ := strings.Cut(result, " ")
	host, _, _ := net.SplitHostPort(address) // query has checked it
	listenHost, _, err := net.SplitHostPort(listen)
	if !sameUser || err != nil || dir == "" {
		return nil
	}
	// The socket is named after the port. On another address, that port may be a tunnel.
	if host != listenHost && host != "localhost" && listenHost != "localhost" {
		return nil
	}
	return &Cluster{Address: listen, Dir: dir}
}
