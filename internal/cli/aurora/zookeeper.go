package aurora

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// zkSession reads nodes of one server of ZooKeeper, until a deadline. The library that the other
// programs use would make dewar 98 KB larger for two requests. The messages are those of
// zookeeper.jute. After an error all methods do nothing.
type zkSession struct {
	conn net.Conn
	rest []byte // what is not yet read of the last answer
	err  error
}

const (
	zkGetData     = 4
	zkGetChildren = 8
	zkClose       = -11
	zkNoNode      = -101
	zkMostAnswer  = 1 << 20 // jute.maxbuffer
)

// withZooKeeper calls read with a session, and returns the first error of that.
func withZooKeeper(server string, patience time.Duration, read func(*zkSession)) error {
	deadline := time.Now().Add(patience)
	conn, err := net.DialTimeout("tcp", server, patience)
	if err != nil {
		return err
	}
	defer conn.Close()
	s := &zkSession{conn: conn, err: conn.SetDeadline(deadline)}
	// Version, last transaction (two numbers), timeout, session (two), and an empty password.
	s.exchange(append(numbers(0, 0, 0, int(patience.Milliseconds()), 0, 0, 16), make([]byte, 16)...))
	read(s)
	err, s.err = s.err, nil
	s.exchange(numbers(1, zkClose)) // otherwise the session expires
	return err
}

func numbers(all ...int) (out []byte) {
	for _, n := range all {
		out = binary.BigEndian.AppendUint32(out, uint32(n))
	}
	return out
}

// exchange sends a message and receives the answer. Each begins with its length.
func (s *zkSession) exchange(message []byte) {
	if s.err == nil {
		_, s.err = s.conn.Write(append(numbers(len(message)), message...))
	}
	s.receive(4)
	s.receive(s.number())
}

func (s *zkSession) receive(n int) {
	if s.err == nil && (n < 0 || n > zkMostAnswer) {
		s.err = errors.New("the answer is none of ZooKeeper's")
	}
	if s.err == nil {
		s.rest = make([]byte, n)
		_, s.err = io.ReadFull(s.conn, s.rest)
	}
}

func (s *zkSession) take(n int) (taken []byte) {
	if s.err == nil && n > len(s.rest) {
		s.err = io.ErrUnexpectedEOF
	}
	if s.err == nil && n > 0 { // -1 stands for no data
		taken, s.rest = s.rest[:n], s.rest[n:]
	}
	return taken
}

func (s *zkSession) number() int {
	if b := s.take(4); b != nil {
		return int(int32(binary.BigEndian.Uint32(b)))
	}
	return 0
}

// ask makes a request for a node, without a watch.
func (s *zkSession) ask(operation int, path string) {
	s.exchange(append(numbers(1, operation, len(path)), path+"\x00"...))
	s.take(12) // the numbers of the request and of the transaction
	switch code := s.number(); code {
	case 0:
	case zkNoNode:
		s.err = fmt.Errorf("there is no node %s", path)
	default:
		s.err = fmt.Errorf("read %s: ZooKeeper's error %d", path, code)
	}
}

func (s *zkSession) children(path string) (names []string) {
	s.ask(zkGetChildren, path)
	for n := s.number(); n > 0 && s.err == nil; n-- {
		names = append(names, string(s.take(s.number())))
	}
	return names
}

func (s *zkSession) data(path string) []byte {
	s.ask(zkGetData, path)
	return s.take(s.number())
}
