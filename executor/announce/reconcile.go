package announce

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/go-zookeeper/zk"
)

// blink is how long there may be no session before the file no longer says that the task is
// announced.
const blink = time.Second

// run keeps the node as it is wanted, until the connection is closed.
func (m *Member) run(events <-chan zk.Event) {
	defer close(m.done)
	doubtful := time.After(blink)
	for {
		m.reconcile()
		select {
		case <-m.wakeup:
			m.rest = nil // Leave may be waiting
		case <-m.watch:
			m.watch = nil
		case <-m.rest:
			m.rest = nil
		case <-doubtful:
			m.markUnknown()
		case _, ok := <-events:
			if !ok {
				return
			}
			if m.Away() > 0 {
				doubtful = time.After(blink)
			}
		}
	}
}

// markUnknown is called when there has been no session for a while. It changes the file, which may no
// longer say that our node exists, and makes agree look for the node in the next session. It does
// nothing if we end the connection ourselves: the next executor needs the path.
func (m *Member) markUnknown() {
	if m.Away() == 0 || m.line.alive.Err() != nil {
		return
	}
	m.watch = nil
	if err := m.trace.markUnsure(); err != nil {
		m.log("%v", err)
	}
}

// reconcile makes or removes the node if that is wanted, and possible now.
func (m *Member) reconcile() {
	switch desired := m.desired.Load(); {
	case desired == unknown, desired == present && m.watch != nil:
	case desired != present && m.trace.node == "":
		if desired == gone {
			m.hasLeft()
		}
	case m.rest == nil && m.conn.State() == zk.StateHasSession:
		err := m.authenticate()
		if err == nil && desired == present {
			err = m.join()
		} else if err == nil {
			err = m.withdraw()
		}
		m.attempted(err)
	}
}

const longestPause = 15 * time.Second

// attempted schedules the next attempt after a failure, and logs each new reason once.
func (m *Member) attempted(err error) {
	if err == nil {
		m.failures, m.said = 0, ""
		return
	}
	m.rest = time.After(min(longestPause, time.Second<<min(m.failures, 4)))
	m.failures++
	lost := errors.Is(err, zk.ErrConnectionClosed) || errors.Is(err, zk.ErrNoServer) || errors.Is(err, zk.ErrClosing)
	if said := err.Error(); !lost && said != m.said { // line logs lost connections
		m.said = said
		m.log("the task is not announced as it should be, and goes on: %s", said)
	}
}

// hasLeft notifies the callers that wait in Leave.
func (m *Member) hasLeft() {
	select {
	case <-m.left:
	default:
		close(m.left)
	}
}

// authenticate sends our credentials once; the library repeats them for later connections.
func (m *Member) authenticate() error {
	if m.known {
		return nil
	}
	if err := m.readAuth(); err != nil {
		return err
	}
	if m.auth == nil {
		return nil
	}
	for _, c := range m.auth.Credentials {
		if err := m.conn.AddAuth(c.Scheme, []byte(c.Credential)); err != nil {
			return fmt.Errorf("authenticate with scheme %s: %w", c.Scheme, err)
		}
	}
	m.known = true
	return nil
}

// join makes our node, replacing that of an earlier session, and watches it.
func (m *Member) join() error {
	node, owner, err := m.find()
	if err != nil {
		return err
	}
	if node == "" || owner != m.conn.SessionID() {
		if err := m.trace.leave(m.set + "/"); err != nil {
			m.log("%v", err)
		}
		if node, err = m.make(node); err != nil {
			return fmt.Errorf("make a node in %s: %w", m.set, err)
		}
	}
	if err := m.trace.leave(node); err != nil {
		m.log("%v", err)
	}
	there, _, watch, err := m.conn.ExistsW(node)
	switch {
	case err != nil:
		return fmt.Errorf("watch the node %s: %w", node, err)
	case !there: // it was deleted at once
		return m.join()
	}
	m.watch = watch
	return nil
}

// withdraw deletes our node, also if an earlier executor has made it.
func (m *Member) withdraw() error {
	node, _, err := m.find()
	if err == nil && node != "" {
		err = m.conn.Delete(node, -1)
	}
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return fmt.Errorf("delete the node %s: %w", m.trace.node, err)
	}
	if err := m.trace.leave(""); err != nil {
		m.log("%v", err)
	}
	if m.desired.Load() == gone {
		m.hasLeft()
	}
	return nil
}

// find returns our node and its session, according to the stored path; "" if there is none.
func (m *Member) find() (node string, session int64, err error) {
	set, name := path.Split(m.trace.node)
	candidates := []string{name}
	switch {
	case m.trace.node == "":
		return "", 0, nil
	case name == "": // the executor died while it made the node
		candidates, _, err = m.conn.Children(path.Clean(set))
	}
	for _, name := range candidates {
		if err != nil {
			break
		}
		var data []byte
		var stat *zk.Stat
		data, stat, err = m.conn.Get(set + name)
		// The content identifies our node, because no other task serves at these ports of this
		// host. But our own node's content may have been changed.
		if err == nil && (bytes.Equal(data, m.entry) || stat.EphemeralOwner == m.conn.SessionID()) {
			return set + name, stat.EphemeralOwner, nil
		}
		if errors.Is(err, zk.ErrNoNode) {
			err = nil
		}
	}
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return "", 0, fmt.Errorf("look for the node %s: %w", m.trace.node, err)
	}
	return "", 0, nil
}

// make makes the node and, in the same transaction, removes the old one if there is one.
func (m *Member) make(old string) (string, error) {
	if old != "" {
		done, err := m.conn.Multi(&zk.DeleteRequest{Path: old, Version: -1}, m.request())
		if err == nil {
			return done[1].String, nil
		}
		if !errors.Is(err, zk.ErrNoNode) { // it has just been removed
			return "", fmt.Errorf("in the place of %s: %w", old, err)
		}
	}
	node, err := m.create()
	if errors.Is(err, zk.ErrNoNode) {
		if err = m.parents(m.set); err == nil {
			node, err = m.create()
		}
	}
	return node, err
}

func (m *Member) request() *zk.CreateRequest {
	return &zk.CreateRequest{Path: m.set + "/member_", Data: m.entry, Acl: m.auth.acl(), Flags: zk.FlagEphemeral | zk.FlagSequence}
}

func (m *Member) create() (string, error) {
	r := m.request()
	return m.conn.Create(r.Path, r.Data, r.Flags, r.Acl)
}

// parents makes a node and those above it, unless they exist.
func (m *Member) parents(node string) error {
	there, _, err := m.conn.Exists(node)
	if there || err != nil {
		return err
	}
	if above := path.Dir(node); above != "/" {
		if err := m.parents(above); err != nil {
			return err
		}
	}
	if _, err := m.conn.Create(node, nil, 0, m.auth.acl()); err != nil && !errors.Is(err, zk.ErrNodeExists) {
		return fmt.Errorf("make %s: %w", node, err)
	}
	return nil
}
