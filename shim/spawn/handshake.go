package spawn

import "github.com/dewarhq/dewar/internal/sys"

// The first byte of each packet on the handshake socket. Package shim describes the sequence.
const (
	goAheadPacket = 'G' // to the child: the run is recorded, so continue
	readyPacket   = 'R' // from the child, followed by NUL: only execve is left
	failurePacket = 'E' // from the child, written by fork_*.s; see ParseFailure
)

// readySize is the length of the ready packet.
const readySize = 2

// SendGoAhead lets the child at the other end of a handshake socket continue. It can fail only if
// the child has already died, which the caller learns when it waits for the child.
func SendGoAhead(handshakeFd int) {
	_, _ = sys.SendNonblocking(handshakeFd, []byte{goAheadPacket}, nil)
}

// IsReady reports whether a handshake packet announces that the child is about to call execve.
func IsReady(p []byte) bool { return len(p) == readySize && p[0] == readyPacket }
