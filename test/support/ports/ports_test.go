package ports

import (
	"net"
	"testing"
)

func TestReservedPortIsNotGivenTwice(t *testing.T) {
	first := Range(t, 3)
	if release, err := reserveRange(first+2, 1); err == nil {
		release()
		t.Errorf("port %d was reserved twice", first+2)
	}
}

func TestBoundPortIsNotFree(t *testing.T) {
	l, err := net.Listen("tcp", Address(t))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if port := l.Addr().(*net.TCPAddr).Port; checkFree(port) == nil {
		t.Errorf("port %d is in use, but checkFree reports it as free", port)
	}
}
