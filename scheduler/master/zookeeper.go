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

	"github.com/dewarhq/dewar/task"
)

const (
	infoPrefix = "json.info_"
	zkWithin   = 10 * time.Second // for one lookup, including the time in which the masters elect a leader
)

// Ensemble is the ZooKeeper ensemble in which the masters elect their leader.
type Ensemble struct {
	servers []string
	path    string
	auth    string // user:password; may be empty
}

// ParseEnsemble reads zk://user:password@host:port,host:port/path.
func ParseEnsemble(address string) (*Ensemble, error) {
	wrong := func(why string) error {
		return fmt.Errorf("%s does not say where masters are elected: %s: write zk://host:port,host:port/mesos", task.Quote(hidden(address)), why)
	}
	where, node, _ := strings.Cut(strings.TrimPrefix(address, "zk://"), "/")
	e := &Ensemble{path: path.Clean("/" + node)}
	if at := strings.LastIndexByte(where, '@'); at >= 0 {
		e.auth, where = where[:at], where[at+1:]
		if !strings.Contains(e.auth, ":") {
			return nil, wrong("before the @ there are a user and a password")
		}
	}
	for server := range strings.SplitSeq(where, ",") {
		if server = strings.TrimSpace(server); server != "" {
			e.servers = append(e.servers, server)
		}
	}
	if len(e.servers) == 0 {
		return nil, wrong("it names no server")
	}
	e.servers = zk.FormatServers(e.servers)
	return e, nil
}

// hidden returns the address without user and password.
func hidden(address string) string {
	if at := strings.LastIndexByte(address, '@'); at >= 0 {
		return "zk://…" + address[at:]
	}
	return address
}

// Path returns the path in the address.
func (e *Ensemble) Path() string { return e.path }

// Credential returns the user:password in the address, or "".
func (e *Ensemble) Credential() string { return e.auth }

// Connect begins a session, without the credential. It dials only until ctx ends.
func (e *Ensemble) Connect(ctx context.Context) (*zk.Conn, <-chan zk.Event, error) {
	dial := func(network, address string, timeout time.Duration) (net.Conn, error) {
		c, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &impatient{Conn: c}, nil
	}
	return zk.Connect(e.servers, zkWithin, zk.WithDialer(dial), zk.WithLogger(mute{}), zk.WithLogInfo(false))
}

// impatient limits the wait for the first answer, which the library awaits for over a minute.
// A server that is just starting may accept a connection and never answer on it.
type impatient struct {
	net.Conn
	asked bool
}

func (c *impatient) SetReadDeadline(t time.Time) error {
	if !c.asked {
		c.asked, t = true, time.Now().Add(zkWithin/2)
	}
	return c.Conn.SetReadDeadline(t)
}

// leader returns the address of the leading master. It waits for one while there is none.
func (e *Ensemble) leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, zkWithin, errors.New("it took too long"))
	defer cancel()
	conn, _, err := e.Connect(ctx)
	if err != nil {
		return "", fmt.Errorf("ask ZooKeeper for the leading master: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)() // which cancels all pending requests
	leader, err := e.look(ctx, conn)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	if err != nil {
		return "", fmt.Errorf("ask ZooKeeper at %s for the leading master: %w", strings.Join(e.servers, ", "), err)
	}
	return leader, nil
}

type mute struct{}

func (mute) Printf(string, ...any) {}

func (e *Ensemble) look(ctx context.Context, conn *zk.Conn) (string, error) {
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
			return addressOf(data)
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-changes:
		}
	}
}

// addressOf reads the MasterInfo of a master, which is JSON. Old versions have no address
// field; their ip is a number in the machine's byte order, which we take for little
// endian.
func addressOf(data []byte) (string, error) {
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
