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

	"github.com/dewarhq/dewar/local/minimesos/wire"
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
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go d.forward(conn)
		}
	}()
	return d
}

// forward returns when either side closes its connection.
func (p *masterProxy) forward(node net.Conn) {
	defer node.Close()
	master, err := net.Dial("tcp", p.master)
	if err != nil {
		return // as if the port were closed
	}
	requests := make(chan *request, 1)
	go func() {
		defer master.Close()
		defer close(requests)
		parseRequests(bufio.NewReader(io.TeeReader(node, master)), requests)
	}()
	p.parseResponses(bufio.NewReader(io.TeeReader(master, node)), requests)
	node.Close()
	for range requests { // discard requests whose responses did not arrive
	}
}

type request struct {
	acceptedCall
	request *http.Request
}

// parseRequests parses the requests of a node while they are passed on. Only a POST is a call: a leader
// also reads pages such as /slaves.
func parseRequests(node *bufio.Reader, requests chan<- *request) {
	for {
		r, err := http.ReadRequest(node)
		if err != nil {
			return
		}
		var call scheduler.Call
		if r.Method == http.MethodPost && wire.ReadCall(r, &call) != nil {
			return
		}
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		requests <- &request{acceptedCall{kind: call.Type, asked: time.Now()}, r}
	}
}

// parseResponses parses the master's responses while they are passed on.
func (p *masterProxy) parseResponses(master *bufio.Reader, requests <-chan *request) {
	for {
		if _, err := master.Peek(1); err != nil {
			return
		}
		q, ok := <-requests
		if !ok {
			return
		}
		resp, err := http.ReadResponse(master, q.request)
		if err != nil {
			return
		}
		if q.request.Method == http.MethodPost && resp.StatusCode < 300 {
			q.answered = time.Now()
			p.mu.Lock()
			p.deeds = append(p.deeds, q.acceptedCall)
			p.mu.Unlock()
		}
		if _, err := io.Copy(io.Discard, resp.Body); err != nil {
			return
		}
	}
}

// callsSince returns the calls that were requested after a time.
func (p *masterProxy) callsSince(at time.Time) (later []acceptedCall) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range p.deeds {
		if one.asked.After(at) {
			later = append(later, one)
		}
	}
	return later
}
