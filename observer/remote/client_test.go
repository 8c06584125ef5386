package remote

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/memnet"
)

// Only a host that reacts is advised to start an observer.
func TestAdviceAfterFailedConnection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var network memnet.Network
		defer network.Partition("dead", "")()
		c := NewClient("{host}:1339", &mtls.Loader{})
		c.transport.DialTLSContext = network.Host("scheduler").Dial
		for host, want := range map[string]string{"dead": "check that the host is up", "alive": "run dewar-observer"} {
			if _, err := c.Read(t.Context(), host, Query{}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("host %s: got %v, want %q", host, err, want)
			}
		}
	})
}
