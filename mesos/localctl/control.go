package localctl

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/peercred"
)

// TokenCommand requests the token that the cluster's scheduler requires.
const TokenCommand = "token"

// Listen creates the control socket of the cluster whose scheduler is at address
// (host:port).
func Listen(address string) (net.Listener, error) { return net.Listen("unix", socketName(address)) }

func socketName(address string) string {
	_, port, _ := net.SplitHostPort(address) // without a port there is no such cluster
	return "@dewar-local:" + port
}

// RejectedError is the response of a cluster that did not execute a command.
type RejectedError string

func (e RejectedError) Error() string { return string(e) }

// Send sends a command to the cluster whose scheduler is at address (host:port). The error is a
// RejectedError, or describes why the cluster could not be reached.
func Send(address, command string) (result string, err error) {
	conn, err := dial(address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return roundTrip(conn, command)
}

func dial(address string) (net.Conn, error) {
	conn, err := net.Dial("unix", socketName(address))
	if err != nil {
		return nil, fmt.Errorf("no local cluster is running at %s: %w", address, err)
	}
	return conn, nil
}

func roundTrip(conn net.Conn, command string) (result string, err error) {
	if _, err := fmt.Fprintln(conn, command); err != nil {
		return "", fmt.Errorf("send the command to the cluster: %w", err)
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("read the cluster's response: %w", err)
	}
	line = strings.TrimSuffix(line, "\n")
	if result, ok := strings.CutPrefix(line, "+"); ok {
		return result, nil
	}
	return "", RejectedError(strings.TrimPrefix(line, "-"))
}

// queryTimeout limits how long a cluster may take to respond to a query.
const queryTimeout = 5 * time.Second

// TokenPrefix marks the tokens that local clusters generate for their owner.
const TokenPrefix = "dewar-LOCAL"

// Token returns the token for the scheduler at address (host:port). The token is empty unless a
// `dewar local` cluster is at that address and runs as the current user, or the current user is
// root. sameUser reports whether the cluster runs as the current user. If it does not, the
// address may belong to an unrelated scheduler.
func Token(address string) (token string, sameUser bool) { return query(address, TokenCommand) }

// query sends a command to the cluster at address, under the conditions that Token describes.
func query(address, command string) (result string, sameUser bool) {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || host != "localhost" && !ip.IsLoopback() {
		return "", false
	}
	conn, err := dial(address)
	if err != nil {
		return "", false
	}
	defer conn.Close()
	uid, err := peercred.UID(conn)
	if err != nil || uid != os.Geteuid() && os.Geteuid() != 0 || conn.SetDeadline(time.Now().Add(queryTimeout)) != nil {
		return "", false
	}
	result, err = roundTrip(conn, command)
	if err != nil {
		return "", false
	}
	return result, uid == os.Geteuid()
}
