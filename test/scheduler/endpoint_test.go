package scheduler

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/internal/minimesos/wire"
)

// masterProxy is a proxy between one node and the Mesos master. It passes on all data
// unchanged and records the calls that the master has accepted.
type masterProxy struct {
	master string

	mu    sync.Mutex
	deeds []acceptedCall
}

// acceptedCall is a call that the master has accepted.
type acceptedCall struct {
	kind     scheduler.Call_Type
	asked    time.Time // when the whole request had arrived
	answered time.Time
}

// newEndpoint connects clients of l to the master.
func newEndpoint(t *testing.T, l net.Listener, master string) *masterProxy {
	d := &masterProxy{master: master}
	serve(t, l, d.pass)
	return d
}

// serve calls pass for each connection until the test ends.
func serve(t *testing.T, l net.Listener, pass func(net.Conn)) {
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go pass(conn)
		}
	}()
}

// pass ends when either side does.
func (d *masterProxy) pass(node net.Conn) {
	defer node.Close()
	master, err := net.Dial("tcp", d.master)
	if err != nil {
		return // as if the port were closed
	}
	asked := make(chan *question, 1)
	go func() {
		defer master.Close()
		defer close(asked)
		hear(bufio.NewReader(io.TeeReader(node, master)), asked)
	}()
	d.note(bufio.NewReader(io.TeeReader(master, node)), asked)
	node.Close()
	for range asked { // discard requests whose answers did not arrive
	}
}

type question struct {
	acceptedCall
	request *http.Request
}

// hear parses the requests of a node while they are passed on.
func hear(node *bufio.Reader, asked chan<- *question) {
	for {
		r, err := http.ReadRequest(node)
		if err != nil {
			return
		}
		var call scheduler.Call
		if wire.Read(r, &call) != nil {
			return
		}
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		asked <- &question{acceptedCall{kind: call.Type, asked: time.Now()}, r}
	}
}

// note parses the master's answers while they are passed on.
func (d *masterProxy) note(master *bufio.Reader, asked <-chan *question) {
	for {
		if _, err := master.Peek(1); err != nil {
			return
		}
		q, ok := <-asked
		if !ok {
			return
		}
		answer, err := http.ReadResponse(master, q.request)
		if err != nil {
			return
		}
		if answer.StatusCode < 300 {
			q.answered = time.Now()
			d.mu.Lock()
			d.deeds = append(d.deeds, q.acceptedCall)
			d.mu.Unlock()
		}
		if _, err := io.Copy(io.Discard, answer.Body); err != nil {
			return
		}
	}
}

// since returns the calls that were requested after a time.
func (d *masterProxy) since(at time.Time) (later []acceptedCall) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, one := range d.deeds {
		if one.asked.After(at) {
			later = append(later, one)
		}
	}
	return later
}
