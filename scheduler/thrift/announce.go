package thrift

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/mesos/serverset"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/task"
)

// Announcer maintains the ZooKeeper node through which Aurora clients find the leader. Clients
// require exactly one such node, so a leader atomically replaces its predecessor's. The zero
// Announcer does nothing.
//
// The node's name starts with member_, and it has the leader's --url as its http or https endpoint.
// While an Aurora scheduler has a node at the path, the Announcer creates none and logs the conflict.
type Announcer struct {
	Log *slog.Logger

	// Hosts returns the host names of all schedulers, which are listed beside the leader. It may
	// be nil.
	Hosts func(context.Context) []string

	ensemble    *master.Ensemble
	path        string
	member      serverset.Member
	gracePeriod time.Duration // how long Aurora must be absent to count as gone; it restarts once a day

	auroraSeen  bool      // the last check found a node that belongs to Aurora
	availableAt time.Time // when the path may be used after Aurora's node has disappeared
	lastMessage string
}

// NewAnnouncer returns an Announcer for the API at address. location is zk://…/path, or a path
// in the ZooKeeper ensemble of masters.
func NewAnnouncer(location, masters, address string) (Announcer, error) {
	ensemble, nodePath, ok := parseLocation(location, masters)
	if !ok {
		return Announcer{}, errors.New("invalid --aurora-zk-path: expected zk://HOST:PORT,…/PATH, or just /PATH if --master is a ZooKeeper URL")
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return Announcer{}, fmt.Errorf("invalid --url %s: --aurora-zk-path requires a URL of the form https://HOST:PORT", task.Quote(text.RedactURL(address)))
	}
	port, err := net.LookupPort("tcp", cmp.Or(u.Port(), u.Scheme))
	if err != nil {
		return Announcer{}, fmt.Errorf("read the port of --url: %w", err)
	}
	service := serverset.Endpoint{Host: u.Hostname(), Port: port}
	return Announcer{
		ensemble:    ensemble,
		path:        nodePath,
		member:      serverset.Member{Service: service, Additional: map[string]serverset.Endpoint{u.Scheme: service}, Status: serverset.Alive},
		gracePeriod: 5 * time.Minute,
	}, nil
}

// parseLocation returns the ensemble and the path that the arguments of NewAnnouncer select, and
// whether they are valid. The root is not a valid path.
func parseLocation(location, masters string) (ensemble *master.Ensemble, nodePath string, ok bool) {
	ensembleURL := location
	if strings.HasPrefix(location, "/") {
		ensembleURL = masters
		nodePath = path.Clean(location)
	}
	ensemble, err := master.ParseEnsemble(ensembleURL)
	if err != nil || !strings.HasPrefix(ensembleURL, "zk://") {
		return nil, "", false
	}
	nodePath = cmp.Or(nodePath, ensemble.Path())
	return ensemble, nodePath, nodePath != "/"
}

// Lead announces this node until ctx is done. It implements scheduler.Config.Leads.
func (a *Announcer) Lead(ctx context.Context, term uint64) {
	if a.ensemble == nil {
		return
	}
	a.member.Term = term
	for ctx.Err() == nil {
		err := a.runSession(ctx)
		if ctx.Err() == nil {
			a.logChange(slog.LevelWarn, "cannot announce this node to Aurora clients at %s: %v", a.path, err)
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
}

// logChange logs a message unless it repeats the previous one.
func (a *Announcer) logChange(level slog.Level, format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != a.lastMessage {
		a.lastMessage = text
		a.Log.Log(context.Background(), level, text)
	}
}

// runSession maintains the node for the duration of one ZooKeeper session.
func (a *Announcer) runSession(ctx context.Context) error {
	conn, err := a.ensemble.Connect()
	if err != nil {
		return err
	}
	defer conn.Close() // also removes the ephemeral node
	defer context.AfterFunc(ctx, conn.Close)()
	return conn.WrapError(a.maintain(ctx, conn.Conn, conn.Events))
}

// maintain keeps the node up to date until ctx is done or a request fails.
func (a *Announcer) maintain(ctx context.Context, conn *zk.Conn, events <-chan zk.Event) error {
	acl := zk.WorldACL(zk.PermAll)
	if credential := a.ensemble.Credential(); credential != "" {
		if err := conn.AddAuth("digest", []byte(credential)); err != nil {
			return fmt.Errorf("authenticate: %w", err)
		}
		acl = append(zk.AuthACL(zk.PermAll), zk.WorldACL(zk.PermRead)...)
	}
	if err := serverset.Create(conn, a.path, acl); err != nil {
		return err
	}
	var changed <-chan zk.Event
	for {
		var hosts, names []string
		if a.Hosts != nil {
			hosts = a.Hosts(ctx)
		}
		var err error
		if changed == nil { // each watch stays registered until it fires
			names, _, changed, err = conn.ChildrenW(a.path)
		} else {
			names, _, err = conn.Children(a.path)
		}
		if err != nil {
			return err
		}
		if err := a.reconcile(conn, names, hosts, acl); err != nil && !errors.Is(err, zk.ErrNoNode) { // after ErrNoNode, the watch fires
			return err
		}
		var free <-chan time.Time
		if !a.availableAt.IsZero() {
			free = time.After(time.Until(a.availableAt))
		}
		select {
		case <-changed:
			changed = nil
		case <-time.After(hostCheckInterval):
		case <-free:
		case <-events: // the next request fails if no server accepts the session
		case <-ctx.Done():
			return nil
		}
	}
}

// reconcile makes this scheduler's node the only one, or removes it if the path belongs to
// another scheduler.
func (a *Announcer) reconcile(conn *zk.Conn, names, hosts []string, acl []zk.ACL) error {
	var own, stale []any
	var aurora, newer bool
	listed := hostNodes{own: map[string]string{}}
	for _, name := range names {
		node := path.Join(a.path, name)
		data, stat, err := conn.Get(node)
		if err != nil {
			return fmt.Errorf("read %s: %w", node, err)
		}
		var member serverset.Member
		decodeErr := json.Unmarshal(data, &member)
		switch {
		case isHostNode(name) && stat.EphemeralOwner == conn.SessionID():
			listed.own[node] = string(data)
		case isHostNode(name):
			listed.foreign = append(listed.foreign, node)
		case stat.EphemeralOwner == conn.SessionID():
			own = append(own, &zk.DeleteRequest{Path: node, Version: -1})
		case decodeErr != nil || member.Term == 0: // Aurora's leader or an election candidate
			aurora = aurora || stat.EphemeralOwner != 0 || strings.HasPrefix(name, serverset.NodePrefix)
		case member.Term > a.member.Term || (member.Term == a.member.Term && member.Service != a.member.Service):
			newer = true
		default:
			stale = append(stale, &zk.DeleteRequest{Path: node, Version: -1})
		}
	}
	if a.auroraSeen && !aurora {
		a.availableAt = time.Now().Add(a.gracePeriod)
	} else if time.Now().After(a.availableAt) {
		a.availableAt = time.Time{}
	}
	a.auroraSeen = aurora
	switch {
	case aurora || !a.availableAt.IsZero():
		a.logChange(slog.LevelWarn, "not announcing this node at %s: an Aurora scheduler uses that path; choose another --aurora-zk-path, or stop that scheduler and wait %v", a.path, task.Duration(a.gracePeriod))
		return applyAtomically(conn, slices.Concat(own, stale, listed.withdraw()))
	case newer:
		a.logChange(slog.LevelWarn, "not announcing this node at %s: another leader is announced there", a.path)
		return applyAtomically(conn, append(own, listed.withdraw()...))
	case own == nil:
		data, err := json.Marshal(a.member)
		if err != nil {
			return err
		}
		stale = append(stale, serverset.JoinRequest(a.path, data, acl))
	}
	err := applyAtomically(conn, append(stale, listed.replace(a.path, hosts, acl)...))
	if err == nil {
		a.logChange(slog.LevelInfo, "announced this node to Aurora clients at %s", a.path)
	}
	return err
}

// applyAtomically applies ops in one transaction.
func applyAtomically(conn *zk.Conn, ops []any) (err error) {
	if len(ops) > 0 {
		_, err = conn.Multi(ops...)
	}
	return err
}
