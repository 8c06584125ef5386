package agent

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

// maxEventSize is the maximum size of an event in bytes. The largest valid events are
// SUBSCRIBED and a LAUNCH that carries the scheduler's data. The limit is higher than the limit
// for a task, so that an oversized task is rejected with a reason. If its event were
// unreadable, the task would be dropped without explanation and retried.
const maxEventSize = 16 << 20

// transport holds the settings for connections to the agent.
type transport struct {
	Config
	peer mesosapi.Peer
}

func newTransport(c Config) (*transport, error) {
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("find the Mesos agent: %w", err)
	}
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	if c.Actor == "" {
		c.Actor = "slave(1)"
	}
	t := &transport{Config: c, peer: mesosapi.Peer{
		Name: "agent", Endpoint: c.Endpoint, Socket: c.Socket, Codec: codecs.ByMediaType[codecs.MediaTypeProtobuf], MaxEventSize: maxEventSize,
	}}
	if c.JSON {
		t.peer.Codec = codecs.ByMediaType[codecs.MediaTypeJSON]
	}
	if c.Token != "" {
		t.peer.Header = http.Header{"Authorization": {"Bearer " + c.Token}}
	}
	if c.Socket != "" {
		// On the domain socket, an agent responds with 403 unless the path starts with its
		// unescaped name.
		path := "/" + c.Actor + "/api/v1/executor"
		t.peer.URL = url.URL{Scheme: "http", Host: "localhost", Path: path, RawPath: path}
		return t, nil
	}
	t.peer.URL = url.URL{Scheme: "http", Host: c.Endpoint, Path: "/api/v1/executor"}
	if c.Secure {
		host, _, _ := net.SplitHostPort(c.Endpoint) // checked above
		t.peer.URL.Scheme, t.peer.TLS = "https", c.TLS.Config("agent", host)
	}
	return t, nil
}

// explainRedirect annotates a redirect error to note that redirects are not followed.
func explainRedirect(err error) error {
	var respErr *mesosapi.ResponseError
	if errors.As(err, &respErr) && respErr.Location != "" {
		return fmt.Errorf("%w, which is not followed", err)
	}
	return err
}
