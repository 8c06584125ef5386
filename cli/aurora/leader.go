package aurora

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/mesos/zk"
)

// zkTimeout bounds the leader lookup in ZooKeeper.
const zkTimeout = 10 * time.Second

// errNoLeader is wrapped by the error for a failed scheduler lookup in ZooKeeper.
var errNoLeader = errors.New("find the scheduler in ZooKeeper")

// findLeader returns the address of the scheduler announced at the cluster's ZooKeeper path.
func (c *cluster) findLeader() (string, error) {
	servers := strings.Split(c.ZK, ",")
	for i, server := range servers {
		server = strings.TrimSpace(server)
		if !strings.Contains(server, ":") {
			server = net.JoinHostPort(server, cmp.Or(c.ZKPort.String(), "2181"))
		}
		servers[i] = server
	}
	conn, err := zk.Connect(zk.Config{Servers: servers, SessionTimeout: zkTimeout})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer time.AfterFunc(zkTimeout, conn.Close).Stop()
	names, _, err := conn.Children(c.Path)
	if err != nil {
		return "", conn.WrapError(err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "member_") })
	if len(names) == 0 {
		return "", errors.New("no leader is announced")
	}
	data, _, err := conn.Get(c.Path + "/" + slices.Max(names))
	if err != nil {
		return "", err
	}
	var member struct {
		AdditionalEndpoints map[string]struct {
			Host string
			Port int
		}
	}
	if err := json.Unmarshal(data, &member); err != nil {
		return "", fmt.Errorf("decode the leader's node: %w", err)
	}
	for _, scheme := range []string{"https", "http"} {
		if endpoint, ok := member.AdditionalEndpoints[scheme]; ok {
			return scheme + "://" + net.JoinHostPort(endpoint.Host, strconv.Itoa(endpoint.Port)), nil
		}
	}
	return "", errors.New("the leader's node has no http or https endpoint")
}
