// Package procnet reads the kernel's tables of sockets in /proc/net.
package procnet

import (
	"bufio"
	"encoding/hex"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// listenState is TCP_LISTEN in the column "st".
const listenState = "0A"

// Listener is a listening TCP socket.
type Listener struct {
	Address netip.AddrPort
	UID     int    // of the user who created the socket
	Inode   string // identifies the socket
}

// Listeners returns the listening TCP sockets in the caller's network namespace.
func Listeners() ([]Listener, error) {
	v4, err := readListeners("/proc/net/tcp")
	if err != nil {
		return nil, err
	}
	v6, err := readListeners("/proc/net/tcp6")
	if errors.Is(err, fs.ErrNotExist) { // IPv6 is disabled
		return v4, nil
	}
	return append(v4, v6...), err
}

func readListeners(path string) ([]Listener, error) {
	table, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer table.Close()
	var listeners []Listener
	lines := bufio.NewScanner(table)
	lines.Scan() // the header
	for lines.Scan() {
		f := strings.Fields(lines.Text())
		if len(f) < 10 || f[3] != listenState { // listeners precede the connections, which can be many
			break
		}
		uid, err := strconv.Atoi(f[7])
		if err != nil {
			return nil, err
		}
		listeners = append(listeners, Listener{Address: ParseAddress(f[1]), UID: uid, Inode: f[9]})
	}
	return listeners, lines.Err()
}

// ParseAddress parses an address in the kernel's format: 32-bit words in host byte order
// (little-endian on all supported platforms), a colon, and the port. For other text, it returns
// the zero value.
func ParseAddress(s string) netip.AddrPort {
	words, digits, _ := strings.Cut(s, ":")
	port, portErr := strconv.ParseUint(digits, 16, 16)
	b, err := hex.DecodeString(words)
	if portErr != nil || err != nil || (len(b) != 4 && len(b) != 16) {
		return netip.AddrPort{}
	}
	for word := range slices.Chunk(b, 4) {
		slices.Reverse(word)
	}
	ip, _ := netip.AddrFromSlice(b) // the length is valid
	return netip.AddrPortFrom(ip, uint16(port))
}
