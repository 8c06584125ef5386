//go:build linux && cgo

package runtime

import (
	"context"
	"net"
	"slices"
	"testing"
)

// fakeNameServer returns a resolver whose server gives every query the response code. With code 0,
// every name has an IPv4 address.
func fakeNameServer(t *testing.T, code byte) *net.Resolver {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	go func() {
		buf := make([]byte, 1500)
		for {
			n, client, err := server.ReadFrom(buf)
			if err != nil {
				return
			}
			const headerSize = 12
			end := headerSize + slices.Index(buf[headerSize:n], 0) + 5 // of the question
			response := append([]byte{buf[0], buf[1], 0x81, 0x80 | code, 0, 1, 0, 0, 0, 0, 0, 0}, buf[headerSize:end]...)
			if isIPv4 := buf[end-3] == 1; isIPv4 && code == 0 {
				response[7] = 1
				response = append(response, 0xc0, headerSize, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, 7)
			}
			_, _ = server.WriteTo(response, client) // the lookup fails otherwise
		}
	}()
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", server.LocalAddr().String())
	}}
}

func TestFallbackAddress(t *testing.T) {
	const found, serverFailure, unknownName = 0, 2, 3
	for code, want := range map[byte]string{found: "", serverFailure: "192.0.2.9", unknownName: loopbackHostAddress} {
		if got := fallbackAddress("node7", fakeNameServer(t, code), func() string { return "192.0.2.9" }); got != want {
			t.Errorf("response code %d: got %q, want %q", code, got, want)
		}
	}
}
