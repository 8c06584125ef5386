package master

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/internal/text"
	zkconn "github.com/dewarhq/dewar/mesos/zk"
	"github.com/dewarhq/dewar/task"
)

const (
	infoPrefix      = "json.info_"
	zkLookupTimeout = 10 * time.Second // for one lookup, including any leader election
)

// Ensemble is the ZooKeeper ensemble in which the masters elect their leader.
type Ensemble struct {
	servers []string
	path    string
	auth    string // user:password; may be empty
}

// ParseEnsemble parses zk://user:password@host:port,host:port/path.
func ParseEnsemble(address string) (*Ensemble, error) {
	invalid := func(reason string) error {
		return fmt.Errorf("invalid ZooKeeper URL %s: %s; expected zk://host:port,host:port/mesos", task.Quote(text.RedactURL(address)), reason)
	}
	hosts, node, _ := strings.Cut(strings.TrimPrefix(address, "zk://"), "/")
	if _, afterAt, ok := strings.Cut(node, "@"); ok && strings.Contains(hosts, ":") && strings.ContainsAny(afterAt, ":,") {
		return nil, invalid("a password cannot contain a slash") // its parts would be logged as a server and a path
	}
	e := &Ensemble{path: path.Clean("/" + node)}
	if at := strings.LastIndexByte(hosts, '@'); at >= 0 {
		e.auth, hosts = hosts[:at], hosts[at+1:]
		if !strings.Contains(e.auth, ":") {
			return nil, invalid("expected USER:PASSWORD before the @")
		}
	}
	e.servers = zkconn.ParseServers(hosts)
	if len(e.servers) == 0 {
		return nil, invalid("no server specified")
	}
	return e, nil
}

// Path returns the path in the address.
func (e *Ensemble) Path() string { return e.path }

// Credential returns the user:password in the address, or "".
func (e *Ensemble) Credential() string { return e.auth }

// Connect starts a session, without the credential.
func (e *Ensemble) Connect() (*zkconn.Conn, error) {
	return zkconn.Connect(zkconn.Config{Servers: e.servers, SessionTimeout: zkLookupTimeout})
}

// leader returns the address of the leading master. It waits for one while there is none.
func (e *Ensemble) leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, zkLookupTimeout, errors.New("timed out"))
	defer cancel()
	conn, err := e.Connect()
	if err != nil {
		return "", fmt.Errorf("look up the leading master in ZooKeeper: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)() // which cancels all pending requests
	leader, err := e.awaitLeader(ctx, conn.Conn)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	if err != nil {
		return "", fmt.Errorf("look up the leading master in ZooKeeper at %s: %w", strings.Join(e.servers, ", "), conn.WrapError(err))
	}
	return leader, nil
}

func (e *Ensemble) awaitLeader(ctx context.Context, conn *zk.Conn) (string, error) {
	if e.auth != "" {
		if err := conn.AddAuth("digest", []byte(e.auth)); err != nil {
			return "", fmt.Errorf("authenticate: %w", err)
		}
	}
	for {
		nodes, _, changes, err := conn.ChildrenW(e.path)
		if err != nil {
			return "", fmt.Errorf("list %s: %w", e.path, err)
		}
		nodes = slices.DeleteFunc(nodes, func(n string) bool { return !strings.HasPrefix(n, infoPrefix) })
		if len(nodes) > 0 {
			first := path.Join(e.path, slices.Min(nodes)) // all numbers have the same length
			data, _, err := conn.Get(first)
			if errors.Is(err, zk.ErrNoNode) {
				continue // it was deleted after the list was read
			}
			if err != nil {
				return "", fmt.Errorf("read %s: %w", first, err)
			}
			return parseMasterInfo(data)
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-changes:
		}
	}
}

// parseMasterInfo returns the address in a JSON MasterInfo. Old Mesos versions have no address
// field; their ip is a number in host byte order, which is assumed to be little endian.
func parseMasterInfo(data []byte) (string, error) {
	var info struct {
		Address *struct {
			Hostname, IP string
			Port         int
		}
		IP   uint32
		Port int
	}
	if err := json.Unmarshal(data, &info); err != nil {
		return "", fmt.Errorf("read the master's entry: %w", err)
	}
	ip := netip.AddrFrom4([4]byte{byte(info.IP), byte(info.IP >> 8), byte(info.IP >> 16), byte(info.IP >> 24)}).String()
	if a := info.Address; a != nil && a.Port != 0 && a.IP+a.Hostname != "" {
		ip, info.Port = a.IP, a.Port
		if ip == "" {
			ip = a.Hostname
		}
	}
	if info.Port == 0 {
		return "", fmt.Errorf("the master's entry %.200q has no address", data)
	}
	return net.JoinHostPort(ip, strconv.Itoa(info.Port)), nil
}
