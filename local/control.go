package local

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/peercred"
	"github.com/dewarhq/dewar/mesos/localctl"
)

// listenControl serves the control socket in the background until it is closed.
func (c *Cluster) listenControl() (err error) {
	if c.control, err = localctl.Listen(c.address); err != nil {
		return err
	}
	c.controlWG.Go(func() {
		for {
			conn, err := c.control.Accept()
			if err != nil { // the socket is closed
				return
			}
			c.controlWG.Go(func() { c.serveConn(conn) })
		}
	})
	return nil
}

// commandTimeout is how long a connected client may take to send its command.
const commandTimeout = 5 * time.Second

// serveConn reads one command and executes it if the client runs as the same user or as root.
// The response is one line that begins with + or -. The command is executed even if the client
// does not read the response.
func (c *Cluster) serveConn(conn net.Conn) {
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(commandTimeout)); err != nil {
		return
	}
	command, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return
	}
	result := ""
	if err = authorize(conn); err == nil {
		result, err = c.execute(strings.TrimSpace(command))
	}
	if err != nil {
		fmt.Fprintf(conn, "-%v\n", err)
		return
	}
	fmt.Fprintf(conn, "+%s\n", result)
}

func (c *Cluster) execute(command string) (result string, err error) {
	switch command {
	case localctl.TokenCommand:
		return *c.token.Load(), nil
	case localctl.LocateCommand:
		return c.address + " " + c.config.Dir, nil
	}
	return c.Do(command)
}

// authorize returns an error unless the peer runs as the same user or as root.
func authorize(conn net.Conn) error {
	uid, err := peercred.UID(conn)
	if err == nil && uid != os.Geteuid() && uid != 0 {
		err = errors.New("this cluster belongs to another user")
	}
	return err
}
