package aurora

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/task"
)

// Announcer keeps the node in ZooKeeper by which Aurora's clients find the leader. They want
// exactly one, so a leader removes that of its predecessor as it makes its own. The zero
// Announcer does nothing.
type Announcer struct {
	Log func(format string, args ...any)

	ensemble *master.Ensemble
	path     string
	entry    entry
	absence  time.Duration // after which an Aurora that was seen is taken to be gone; it restarts once a day

	aurora bool      // a node of Aurora's was there at the last look
	free   time.Time // when the path may be used after that
	said   string
}

// entry is a member of a ServerSet.
type entry struct {
	Service    endpoint            `json:"serviceEndpoint"`
	Additional map[string]endpoint `json:"additionalEndpoints"`
	Status     string              `json:"status"`
	Term       uint64              `json:"dewarTerm"` // 0 in the nodes of others
}

type endpoint struct {
	Host string `json:"host"`
	Port int    `json:"port"`
}

// NewAnnouncer returns an Announcer of the API at address. where is zk://…/path, or a path in
// the ZooKeeper of masters.
func NewAnnouncer(where, masters, address string) (a Announcer, err error) {
	if strings.HasPrefix(where, "/") {
		a.path, where = path.Clean(where), masters
	}
	if a.ensemble, err = master.ParseEnsemble(where); err != nil || !strings.HasPrefix(where, "zk://") || cmp.Or(a.path, a.ensemble.Path()) == "/" {
		return Announcer{}, errors.New("--aurora-zk-path is zk://HOST:PORT,…/PATH, or only /PATH if --master names a ZooKeeper")
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return Announcer{}, fmt.Errorf("--url is %s, and --aurora-zk-path announces it: write https://HOST:PORT", task.Quote(address))
	}
	at := endpoint{Host: u.Hostname()}
	if at.Port, err = net.LookupPort("tcp", cmp.Or(u.Port(), u.Scheme)); err != nil {
		return Announcer{}, fmt.Errorf("read the port of --url: %w", err)
	}
	a.path, a.absence = cmp.Or(a.path, a.ensemble.Path()), 5*time.Minute
	a.entry = entry{Service: at, Additional: map[string]endpoint{u.Scheme: at}, Status: "ALIVE"}
	return a, nil
}

// Lead announces this node until ctx ends. It is for scheduler.Config.Leads.
func (a *Announcer) Lead(ctx context.Context, term uint64) {
	for a.entry.Term = term; a.ensemble != nil && ctx.Err() == nil; {
		if err := a.session(ctx); ctx.Err() == nil {
			a.say("Aurora's clients may not find this node at %s: %v", a.path, err)
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
}

// say logs what it has not just logged.
func (a *Announcer) say(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != a.said {
		a.said = text
		a.Log("%s", text)
	}
}

// session keeps the node for as long as one session lasts.
func (a *Announcer) session(ctx context.Context) error {
	conn, events, err := a.ensemble.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close() // which removes the node
	defer context.AfterFunc(ctx, conn.Close)()
	acl := zk.WorldACL(zk.PermAll)
	if credential := a.ensemble.Credential(); credential != "" {
		if err := conn.AddAuth("digest", []byte(credential)); err != nil {
			return fmt.Errorf("authenticate: %w", err)
		}
		acl = append(zk.AuthACL(zk.PermAll), zk.WorldACL(zk.PermRead)...)
	}
	if err := makePath(conn, a.path, acl); err != nil {
		return err
	}
	for {
		names, _, changed, err := conn.ChildrenW(a.path)
		if err != nil {
			return err
		}
		if err := a.agree(conn, names, acl); err != nil && !errors.Is(err, zk.ErrNoNode) { // then changed says so
			return err
		}
		var free <-chan time.Time
		if !a.free.IsZero() {
			free = time.After(time.Until(a.free))
		}
		select {
		case <-changed:
		case <-free:
		case <-events: // the next request fails if no server takes the session
		case <-ctx.Done():
			return nil
		}
	}
}

// agree makes our node the only one, or removes it if the path belongs to another scheduler.
func (a *Announcer) agree(conn *zk.Conn, names []string, acl []zk.ACL) error {
	var own, stale []any
	var aurora, newer bool
	for _, name := range names {
		node := path.Join(a.path, name)
		data, stat, err := conn.Get(node)
		if err != nil {
			return fmt.Errorf("read %s: %w", node, err)
		}
		switch e := (entry{}); {
		case stat.EphemeralOwner == conn.SessionID():
			own = append(own, &zk.DeleteRequest{Path: node, Version: -1})
		case json.Unmarshal(data, &e) != nil || e.Term == 0: // its leader, or one that stands for election
			aurora = aurora || stat.EphemeralOwner != 0 || strings.HasPrefix(name, "member_")
		case e.Term > a.entry.Term || e.Term == a.entry.Term && e.Service != a.entry.Service:
			newer = true
		default:
			stale = append(stale, &zk.DeleteRequest{Path: node, Version: -1})
		}
	}
	if a.aurora && !aurora {
		a.free = time.Now().Add(a.absence)
	} else if time.Now().After(a.free) {
		a.free = time.Time{}
	}
	switch a.aurora = aurora; {
	case aurora || !a.free.IsZero():
		a.say("this node is not announced at %s, where an Aurora lives: choose another --aurora-zk-path, or stop that Aurora and wait for %v", a.path, task.Duration(a.absence))
		return together(conn, append(own, stale...))
	case newer:
		a.say("this node is not announced at %s, where another leader is", a.path)
		return together(conn, own)
	case own == nil:
		data, err := json.Marshal(a.entry)
		if err != nil {
			return err
		}
		stale = append(stale, &zk.CreateRequest{Path: a.path + "/member_", Data: data, Acl: acl, Flags: zk.FlagEphemeral | zk.FlagSequence})
	}
	err := together(conn, stale)
	if err == nil {
		a.say("Aurora's clients find this node at %s", a.path)
	}
	return err
}

// together makes all changes, or none.
func together(conn *zk.Conn, changes []any) (err error) {
	if len(changes) > 0 {
		_, err = conn.Multi(changes...)
	}
	return err
}

func makePath(conn *zk.Conn, whole string, acl []zk.ACL) error {
	node := ""
	for name := range strings.SplitSeq(whole[1:], "/") {
		node += "/" + name
		there, _, err := conn.Exists(node)
		if err == nil && !there {
			_, err = conn.Create(node, nil, 0, acl)
		}
		if err != nil && !errors.Is(err, zk.ErrNodeExists) {
			return fmt.Errorf("make %s: %w", node, err)
		}
	}
	return nil
}
