package announce

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/mesos/serverset"
)

// disconnectGrace is how long the session may be down before the file stops claiming that the
// task is announced.
const disconnectGrace = time.Second

// run keeps the node in the desired state until the connection is closed.
func (m *Member) run(events <-chan zk.Event) {
	defer close(m.done)
	graceExpired := time.After(disconnectGrace)
	for {
		m.reconcile()
		select {
		case <-m.wakeup:
			m.retry = nil // Leave may be waiting
		case <-m.watch:
			m.watch = nil
		case <-m.retry:
			m.retry = nil
		case <-graceExpired:
			m.markUnknown()
		case _, ok := <-events:
			if !ok {
				return
			}
			if m.DisconnectedFor() > 0 {
				graceExpired = time.After(disconnectGrace)
			}
		}
	}
}

// markUnknown is called when the session has been down for disconnectGrace. It updates the file
// and makes reconcile look for the node in the next session. It does nothing if the connection
// was closed deliberately, because the next executor needs the path.
func (m *Member) markUnknown() {
	if m.DisconnectedFor() == 0 || m.conn.Closed() {
		return
	}
	m.watch = nil
	if err := m.nodeFile.markUnsure(); err != nil {
		m.log("%v", err)
	}
}

// reconcile creates or deletes the node if that is necessary and currently possible.
func (m *Member) reconcile() {
	switch desired := m.desired.Load(); {
	case desired == stateUnknown, desired == statePresent && m.watch != nil:
	case desired != statePresent && m.nodeFile.node == "":
		if desired == stateLeft {
			m.signalLeft()
		}
	case m.retry == nil && m.conn.State() == zk.StateHasSession:
		err := m.authenticate()
		if err == nil && desired == statePresent {
			err = m.join()
		} else if err == nil {
			err = m.withdraw()
		}
		m.recordAttempt(err)
	}
}

// maxBackoff is the longest delay before a failed attempt is repeated.
const maxBackoff = 15 * time.Second

// recordAttempt schedules a retry after a failure, and logs each new error once.
func (m *Member) recordAttempt(err error) {
	if err == nil {
		m.failures, m.lastLogged = 0, ""
		return
	}
	m.retry = time.After(min(maxBackoff, time.Second<<min(m.failures, 4)))
	m.failures++
	disconnected := errors.Is(err, zk.ErrConnectionClosed) || errors.Is(err, zk.ErrNoServer) || errors.Is(err, zk.ErrClosing)
	if message := err.Error(); !disconnected && message != m.lastLogged { // the connection logs its own failures
		m.lastLogged = message
		m.log("cannot update the task's announcement (the task keeps running): %s", message)
	}
}

// signalLeft wakes the callers that are waiting in Leave.
func (m *Member) signalLeft() {
	select {
	case <-m.left:
	default:
		close(m.left)
	}
}

// authenticate sends the credentials once; the library resends them on reconnection.
func (m *Member) authenticate() error {
	if m.authenticated {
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
	m.authenticated = true
	return nil
}

// join creates the node, replacing an earlier session's node, and watches it.
func (m *Member) join() error {
	node, owner, err := m.findNode()
	if err != nil {
		return err
	}
	if node == "" || owner != m.conn.SessionID() {
		if err := m.nodeFile.setNode(m.serverSet + "/"); err != nil {
			m.log("%v", err)
		}
		if node, err = m.replaceNode(node); err != nil {
			return fmt.Errorf("create a node in %s: %w", m.serverSet, err)
		}
	}
	if err := m.nodeFile.setNode(node); err != nil {
		m.log("%v", err)
	}
	exists, _, watch, err := m.conn.ExistsW(node)
	switch {
	case err != nil:
		return fmt.Errorf("watch the node %s: %w", node, err)
	case !exists: // deleted immediately
		return m.join()
	}
	m.watch = watch
	return nil
}

// withdraw deletes the node, even if an earlier executor created it.
func (m *Member) withdraw() error {
	node, _, err := m.findNode()
	if err == nil && node != "" {
		err = m.conn.Delete(node, -1)
	}
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return fmt.Errorf("delete the node %s: %w", m.nodeFile.node, err)
	}
	if err := m.nodeFile.setNode(""); err != nil {
		m.log("%v", err)
	}
	if m.desired.Load() == stateLeft {
		m.signalLeft()
	}
	return nil
}

// findNode uses the stored path to find the node and the session that owns it. It returns "" if
// there is no node.
func (m *Member) findNode() (node string, session int64, err error) {
	set, name := path.Split(m.nodeFile.node)
	candidates := []string{name}
	switch {
	case m.nodeFile.node == "":
		return "", 0, nil
	case name == "": // the executor died while creating the node
		candidates, _, err = m.conn.Children(path.Clean(set))
	}
	for _, name := range candidates {
		if err != nil {
			break
		}
		var data []byte
		var stat *zk.Stat
		data, stat, err = m.conn.Get(set + name)
		// The content identifies the node, because no other task serves on these ports of this
		// host. The owner is checked too, because the content may have been modified.
		if err == nil && (bytes.Equal(data, m.entry) || stat.EphemeralOwner == m.conn.SessionID()) {
			return set + name, stat.EphemeralOwner, nil
		}
		if errors.Is(err, zk.ErrNoNode) {
			err = nil
		}
	}
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return "", 0, fmt.Errorf("find node %s: %w", m.nodeFile.node, err)
	}
	return "", 0, nil
}

// replaceNode creates the node and, in the same transaction, deletes the old one if there is
// one.
func (m *Member) replaceNode(old string) (string, error) {
	if old != "" {
		results, err := m.conn.Multi(&zk.DeleteRequest{Path: old, Version: -1}, m.createRequest())
		if err == nil {
			return results[1].String, nil
		}
		if !errors.Is(err, zk.ErrNoNode) { // ErrNoNode: the old node was just deleted
			return "", fmt.Errorf("replace %s: %w", old, err)
		}
	}
	node, err := m.createNode()
	if errors.Is(err, zk.ErrNoNode) {
		if err = serverset.Create(m.conn.Conn, m.serverSet, m.auth.acl()); err == nil {
			node, err = m.createNode()
		}
	}
	return node, err
}

func (m *Member) createRequest() *zk.CreateRequest {
	return serverset.JoinRequest(m.serverSet, m.entry, m.auth.acl())
}

func (m *Member) createNode() (string, error) {
	r := m.createRequest()
	return m.conn.Create(r.Path, r.Data, r.Flags, r.Acl)
}
