package announce

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	zkconn "github.com/dewarhq/dewar/mesos/zk"
	"github.com/dewarhq/dewar/task"
)

// Member manages the announcement of one run of a task. Its methods are safe for concurrent
// use, and do nothing on a nil Member.
type Member struct {
	Config
	serverSet string // the ServerSet's path
	entry     []byte
	auth      *Auth
	nodeFile  nodeFile

	conn *zkconn.Conn

	// These fields are owned by the run goroutine.
	authenticated bool             // the credentials were sent
	watch         <-chan zk.Event  // watch on the node; nil if the node may not exist
	retry         <-chan time.Time // fires when the backoff ends; nil if there is no backoff
	failures      int              // consecutive failures
	lastLogged    string           // the last error that was logged

	desired        atomic.Int32
	disconnectedAt atomic.Int64  // when the session was lost, in nanoseconds since openedAt; 0 while there is a session
	openedAt       time.Time     // when Open was called
	wakeup         chan struct{} // desired has changed
	left           chan struct{} // closed when the node has been removed permanently
	done           chan struct{}
}

// Open prepares the announcement of a task; Set publishes it. The node's path is stored in
// file. The caller must close a non-nil Member. Open returns nil, nil if the task requests no
// announcement or the executor has no ZooKeeper. It returns an error if the task requests
// something that this executor does not allow, or if AuthFile is invalid.
func Open(c Config, l *task.Launch, file string) (*Member, error) {
	switch {
	case l.Task.Announce == nil:
		return nil, nil
	case len(zkconn.ParseServers(c.Ensemble)) == 0:
		c.log("not announcing the task: --announcer-ensemble is not set")
		return nil, nil
	case c.Timeout == 0:
		c.Timeout = 10 * time.Second
	}
	m := &Member{
		Config: c, openedAt: time.Now(),
		wakeup: make(chan struct{}, 1), left: make(chan struct{}), done: make(chan struct{}),
	}
	var err error
	if m.serverSet, err = c.serverSetPath(l); err != nil {
		return nil, err
	}
	if m.entry, err = c.marshalEntry(l); err != nil {
		return nil, fmt.Errorf("announce the task: %w", err)
	}
	if m.nodeFile, err = readNodeFile(file); err != nil {
		return nil, err
	}
	if err = m.readAuth(); err != nil && m.nodeFile.node == "" { // a later attempt may succeed, because the file was valid when the node was made
		return nil, err
	}
	return m, m.connect()
}

// readAuth reads the credentials, once.
func (m *Member) readAuth() (err error) {
	if m.AuthFile != "" && m.auth == nil {
		m.auth, err = ReadAuth(m.AuthFile)
	}
	return err
}

// connect starts connecting to ZooKeeper in the background.
func (m *Member) connect() error {
	m.disconnectedAt.Store(1)
	conn, err := zkconn.Connect(zkconn.Config{Servers: zkconn.ParseServers(m.Ensemble), SessionTimeout: m.Timeout, OnEvent: m.trackSession, Log: m.Log})
	if err != nil {
		return fmt.Errorf("announce the task: %w", err)
	}
	m.conn = conn
	go m.run(conn.Events)
	return nil
}

// Values of Member.desired.
const (
	stateUnknown int32 = iota // an earlier executor's announcement remains
	statePresent
	stateAbsent
	stateLeft // permanently absent
)

// Set sets whether the task should be announced. It does not block. Until the first call, an
// earlier executor's announcement is kept.
func (m *Member) Set(announced bool) {
	desired := stateAbsent
	if announced {
		desired = statePresent
	}
	if m != nil {
		m.setDesired(desired)
	}
}

func (m *Member) setDesired(desired int32) {
	for current := m.desired.Load(); current != desired && current != stateLeft; current = m.desired.Load() {
		if m.desired.CompareAndSwap(current, desired) {
			select {
			case m.wakeup <- struct{}{}:
			default: // the notification is pending
			}
		}
	}
}

// StartLeaving is like Leave, but does not wait.
func (m *Member) StartLeaving() {
	if m != nil {
		m.setDesired(stateLeft)
	}
}

// Leave permanently removes the announcement, including an earlier executor's, and waits for
// the removal. If ctx is done first, Leave returns an error and the removal continues in the
// background.
func (m *Member) Leave(ctx context.Context) error {
	if m == nil {
		return nil
	}
	m.setDesired(stateLeft)
	select {
	case <-m.left:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("leave ServerSet %s: ZooKeeper did not respond in time; the node expires %s after the last heartbeat", m.serverSet, m.Timeout)
	}
}

// Close closes the connection, waiting at most a second. Unless Leave has removed it, the
// announcement remains until the session expires, so that the next executor can take it over.
func (m *Member) Close() {
	if m == nil {
		return
	}
	select {
	case <-m.left:
		m.conn.Close()
	default:
		m.conn.Detach()
	}
	<-m.done
}

// DisconnectedFor returns how long ZooKeeper has been unreachable, or 0 if it is connected or
// not needed.
func (m *Member) DisconnectedFor() time.Duration {
	if m == nil {
		return 0
	}
	if since := m.disconnectedAt.Load(); since != 0 {
		return time.Since(m.openedAt) - time.Duration(since)
	}
	return 0
}

// trackSession records whether there is a session.
func (m *Member) trackSession(e zk.Event) {
	switch e.State {
	case zk.StateHasSession:
		m.disconnectedAt.Store(0)
	case zk.StateDisconnected, zk.StateExpired:
		m.disconnectedAt.CompareAndSwap(0, max(1, int64(time.Since(m.openedAt))))
	}
}
