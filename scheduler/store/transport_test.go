package store

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/ports"
)

// Raft does not wait for the goroutines that serve its connections, and they log errors.
func TestNothingIsLoggedAfterClose(t *testing.T) {
	logging, closed, late := make(chan struct{}), make(chan struct{}), make(chan bool, 1)
	s := mustOpen(t, Config{Dir: t.TempDir(), Bind: ports.Address(t), Log: func(_ string, args ...any) {
		if len(args) == 0 || args[0] != "failed to decode incoming command" {
			return
		}
		close(logging)
		select {
		case <-closed:
			late <- true
		case <-time.After(100 * time.Millisecond):
			late <- false
		}
	}})
	waitForTerm(t, s)
	conn, err := s.peers.dial(t.Context(), s.node.Address, raftProtocol)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte(strings.Repeat("\xff", 8))); err != nil {
		t.Fatal(err)
	}
	<-logging
	mustClose(t, s)
	close(closed)
	if <-late {
		t.Error("Close returned while a message was being logged")
	}
}
