package accept

import (
	"errors"
	"net"
	"time"
)

// retryInterval also limits how long Next takes to notice that the listener was closed.
const retryInterval = 100 * time.Millisecond

// Next waits for the next connection. If accepting fails, it reports the first error and retries.
// It returns an error only after l has been closed.
func Next(l net.Listener, report func(error)) (net.Conn, error) {
	for attempt := 0; ; attempt++ {
		conn, err := l.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) {
			return conn, err
		}
		if attempt == 0 {
			report(err)
		}
		time.Sleep(retryInterval)
	}
}
