package agent

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"

	"github.com/dewarhq/dewar/internal/mesosapi"
)

// maxEvent is the largest size of an event in bytes. The largest valid ones are SUBSCRIBED, and a
// LAUNCH with the scheduler's data in it. The limit is higher than that for a task. A task that is
// too large is refused with a reason, but if its event could not be read, the task would be dropped
// without a reason for its framework, and tried again.
const maxEvent = 16 << 20

// transport has the settings for connections to the agent.
type transport struct {
	Config
	at mesosapi.Peer
}

func newEndpoint(c Config) (*transport, error) {
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("find the Mesos agent: %w", err)
	}
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	if c.Actor == "" {
		c.Actor = "slave(1)"
	}
	d := &transport{Config: c, at: mesosapi.Peer{
		Name: "agent", Endpoint: c.Endpoint, Socket: c.Socket, Codec: codecs.ByMediaType[codecs.MediaTypeProtobuf], Largest: maxEvent,
	}}
	if c.JSON {
		d.at.Codec = codecs.ByMediaType[codecs.MediaTypeJSON]
	}
	if c.Token != "" {
		d.at.Header = http.Header{"Authorization": {"Bearer " + c.Token}}
	}
	if c.Socket != "" {
		// On this socket an agent answers 403 unless the path begins with its name, written exactly
		// so.
		path := "/" + c.Actor + "/api/v1/executor"
		d.at.URL = url.URL{Scheme: "http", Host: "localhost", Path: path, RawPath: path}
		return d, nil
	}
	d.at.URL = url.URL{Scheme: "http", Host: c.Endpoint, Path: "/api/v1/executor"}
	if c.Secure {
		host, _, _ := net.SplitHostPort(c.Endpoint) // checked above
		d.at.URL.Scheme, d.at.TLS = "https", c.TLS.Config("agent", host)
	}
	return d, nil
}

// stay adds to the error for a redirect that it is not followed.
func stay(err error) error {
	var refusal *mesosapi.ResponseError
	if errors.As(err, &refusal) && refusal.Location != "" {
		return fmt.Errorf("%w, which is not followed", err)
	}
	return err
}
