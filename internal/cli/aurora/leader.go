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

	"github.com/go-zookeeper/zk"
)

// zkPatience is how long ZooKeeper may take to name the leader.
const zkPatience = 10 * time.Second

// ErrNoLeader is in the error if ZooKeeper does not name a scheduler.
var ErrNoLeader = errors.New("find the scheduler in ZooKeeper")

// leader returns the address of the scheduler that is announced at the cluster's path.
func (c *cluster) leader() (string, error) {
	servers := strings.Split(c.ZK, ",")
	for i, server := range servers {
		if !strings.Contains(server, ":") {
			servers[i] = net.JoinHostPort(server, cmp.Or(c.ZKPort.String(), "2181"))
		}
	}
	conn, _, err := zk.Connect(servers, zkPatience, zk.WithLogger(unlogged{}))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer time.AfterFunc(zkPatience, conn.Close).Stop()
	names, _, err := conn.Children(c.Path)
	if err != nil {
		return "", err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "member_") })
	if len(names) == 0 {
		return "", errors.New("none is announced there")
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
		return "", fmt.Errorf("read its node: %w", err)
	}
	for _, scheme := range []string{"https", "http"} {
		if at, there := member.AdditionalEndpoints[scheme]; there {
			return scheme + "://" + net.JoinHostPort(at.Host, strconv.Itoa(at.Port)), nil
		}
	}
	return "", errors.New("its node has no endpoint http or https")
}

type unlogged struct{}

func (unlogged) Printf(string, ...any) {}
