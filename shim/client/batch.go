package client

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// Request is a request for Begin or Do.
type Request struct {
	Kind string     // one of the protocol.Request constants
	Run  task.RunID // zero for Clear
	args []string
}

func (r Request) fields() []string {
	if r.Kind == protocol.RequestClear {
		return []string{r.Kind}
	}
	return append([]string{r.Kind, r.Run.Dir()}, r.args...)
}

func (r Request) String() string { return strings.Join(r.fields(), " ") }

// Spawn starts a run whose spec has been written, and is answered once its process exists.
// EventStarted follows, or EventEnded with an Error in the status. If the run has already been
// spawned, Spawn does nothing.
func Spawn(r task.RunID) Request { return Request{Kind: protocol.RequestSpawn, Run: r} }

// Kill sends SIGKILL to all processes of a run, including descendants in other sessions, until
// none is left. EventEnded or EventEmptied follows.
func Kill(r task.RunID) Request { return Request{Kind: protocol.RequestKill, Run: r} }

// Seen tells the shim that a run's exit has been recorded. The shim forgets the run once all
// its processes have exited. It rejects the request if the run has not ended.
func Seen(r task.RunID) Request { return Request{Kind: protocol.RequestSeen, Run: r} }

// Clear kills all processes of the task. EventCleared follows once the supervisor is the shim's
// only child.
func Clear() Request { return Request{Kind: protocol.RequestClear} }

// Signal sends a signal to all live processes of a run, or only to its main process. The shim
// records the signal in the status file before delivering it. Signaling a run without live
// processes is not an error.
func Signal(r task.RunID, signo int, to task.StopTo) Request {
	return Request{protocol.RequestSignal, r, []string{strconv.Itoa(signo), string(to)}}
}

// Stop returns a Signal request that asks a run to stop. Processes that remain in its session
// after the main process has exited get no second signal, and must exit by the boot time until.
// Older shims ignore until: they signal these processes again and give them one second.
func Stop(r task.RunID, signo int, to task.StopTo, until int64) Request {
	return Request{protocol.RequestSignal, r, []string{strconv.Itoa(signo), string(to), strconv.FormatInt(max(1, until), 10)}}
}

// Do sends a request and waits for its response.
func (c *Conn) Do(r Request) error { return c.request(r.fields()...) }

// Begin sends several requests in one write without waiting for the responses. The returned
// function waits for them and returns one error per request, in order, as Do
// would. It must be called exactly once.
func (c *Conn) Begin(requests ...Request) (wait func() []error) {
	replies := make(chan response, len(requests))
	var frames []byte
	for _, req := range requests {
		frames = protocol.AppendFrame(frames, req.fields()...)
	}
	sendErr := c.sendAll(frames, len(requests), replies)
	return func() []error {
		errs := make([]error, len(requests))
		for i, req := range requests {
			resp := response{err: sendErr}
			if sendErr == nil {
				resp = <-replies
			}
			switch {
			case resp.err != nil:
				errs[i] = fmt.Errorf("shim request %s: %w", req.Kind, resp.err)
			case resp.rejection != nil:
				errs[i] = &RejectedError{req.String(), *resp.rejection}
			}
		}
		return errs
	}
}

// sendAll writes frames, which holds n requests. Their responses are sent to replies.
func (c *Conn) sendAll(frames []byte, n int, replies chan response) error {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	c.mu.Lock()
	if c.closeErr != nil {
		c.mu.Unlock()
		return c.closeErr
	}
	for range n {
		c.pending = append(c.pending, replies)
	}
	c.mu.Unlock()
	// Closing the connection stops the reader, which sends an error to replies.
	if _, err := c.nc.Write(frames); err != nil {
		c.nc.Close()
	}
	return nil
}
