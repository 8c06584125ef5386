package announce

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/task"
)

// Member is one run of a task, with its announcement. A nil Member is not announced, and all its
// methods do nothing. The methods may be called from any goroutine.
type Member struct {
	Config
	set   string // the ServerSet's path
	entry []byte
	auth  *Auth
	trace nodeFile

	line *hostProvider
	conn *zk.Conn

	// These belong to the goroutine of tend.
	known    bool             // the credentials were sent
	watch    <-chan zk.Event  // watch of our node; nil: it may not exist
	rest     <-chan time.Time // fires when the next attempt may be made; nil: it may be made now
	failures int              // in a row
	said     string           // the last of them that was logged

	desired atomic.Int32
	away    atomic.Int64  // time since which there is no session, in nanoseconds after begun; 0: there is one
	begun   time.Time     //
	wakeup  chan struct{} // desired has changed
	left    chan struct{} // closed when the node has been removed for good
	done    chan struct{}
}

// Open prepares the announcement of a task; Set makes it. file is where the node's path is stored.
// If the Member is not nil, it must be closed. It is nil, without an error, if the task is not to
// be announced, or if the executor has no ZooKeeper. An error is a sentence about the task, which
// wants something that this executor does not allow, or about AuthFile.
func Open(c Config, l *task.Launch, file string) (*Member, error) {
	switch {
	case l.Task.Announce == nil:
		return nil, nil
	case len(c.servers()) == 0:
		c.log("the task is not announced: this executor has no ZooKeeper configured")
		return nil, nil
	case c.Timeout == 0:
		c.Timeout = 10 * time.Second
	}
	m := &Member{
		Config: c, begun: time.Now(),
		wakeup: make(chan struct{}, 1), left: make(chan struct{}), done: make(chan struct{}),
	}
	var err error
	if m.set, err = c.path(l); err != nil {
		return nil, err
	}
	if m.entry, err = c.entry(l); err != nil {
		return nil, fmt.Errorf("announce the task: %w", err)
	}
	if m.trace, err = readTrace(file); err != nil {
		return nil, err
	}
	if err = m.readAuth(); err != nil && m.trace.node == "" { // a later attempt may succeed, because the file was valid when the node was made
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

// connect starts to connect to ZooKeeper, and does not wait for it.
func (m *Member) connect() error {
	m.away.Store(1)
	m.line = newLine(&m.Config)
	conn, events, err := zk.Connect(m.line.servers, m.Timeout,
		zk.WithHostProvider(m.line), zk.WithDialer(m.line.dial), zk.WithLogger(noLog{}), zk.WithLogInfo(false),
		zk.WithEventCallback(m.session), zk.WithMaxBufferSize(1<<20), zk.WithMaxConnBufferSize(64<<10))
	if err != nil {
		return fmt.Errorf("announce the task: %w", err)
	}
	m.conn = conn
	go m.run(events)
	return nil
}

// Values of Member.desired.
const (
	unknown int32 = iota // an earlier executor's announcement remains
	present
	absent
	gone // absent for good
)

// Set says whether the task is to be announced. It does not wait. Until the first call, an earlier
// executor's announcement remains.
func (m *Member) Set(is bool) {
	desired := absent
	if is {
		desired = present
	}
	if m != nil {
		m.want(desired)
	}
}

func (m *Member) want(desired int32) {
	for was := m.desired.Load(); was != desired && was != gone; was = m.desired.Load() {
		if m.desired.CompareAndSwap(was, desired) {
			select {
			case m.wakeup <- struct{}{}:
			default: // the notification is pending
			}
		}
	}
}

// Leave removes the announcement for good, also an earlier executor's, and returns when that is
// done. An error means that ctx has ended before; the removal is still being tried then.
func (m *Member) Leave(ctx context.Context) error {
	if m == nil {
		return nil
	}
	m.want(gone)
	select {
	case <-m.left:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("leave the ServerSet %s: ZooKeeper does not answer in time, and removes the node %s after the last heartbeat", m.set, m.Timeout)
	}
}

// Close ends the connection, and waits for that for at most a second. The announcement remains
// until the session times out, so that the next executor can take it over, unless Leave has removed
// it.
func (m *Member) Close() {
	if m == nil {
		return
	}
	select {
	case <-m.left:
	default:
		m.line.cut()
	}
	m.conn.Close()
	m.line.cut()
	<-m.done
}

// Away returns for how long there has been no connection with ZooKeeper; 0: there is one, or none
// is needed.
func (m *Member) Away() time.Duration {
	if m == nil {
		return 0
	}
	if since := m.away.Load(); since != 0 {
		return time.Since(m.begun) - time.Duration(since)
	}
	return 0
}

// session records whether there is a session.
func (m *Member) session(e zk.Event) {
	switch e.State {
	case zk.StateHasSession:
		m.away.Store(0)
	case zk.StateDisconnected, zk.StateExpired:
		m.away.CompareAndSwap(0, max(1, int64(time.Since(m.begun))))
	}
}

// noLog discards the library's log; line and tend log what is relevant.
type noLog struct{}

func (noLog) Printf(string, ...any) {}
