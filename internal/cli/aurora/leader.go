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
)

// zkPatience is how long one server of ZooKeeper may take to name the leader.
const zkPatience = 10 * time.Second

// ErrNoLeader is in the error if ZooKeeper does not name a scheduler.
var ErrNoLeader = errors.New("find the scheduler in ZooKeeper")

// member returns the leader's node from the first server that answers; nil if there is none.
func (c *cluster) member() (data []byte, err error) {
	servers := strings.Split(c.ZK, ",")
	for _, server := range servers {
		if !strings.Contains(server, ":") {
			server = net.JoinHostPort(server, cmp.Or(c.ZKPort.String(), "2181"))
		}
		err = withZooKeeper(server, zkPatience, func(s *zkSession) {
			names := slices.DeleteFunc(s.children(c.Path), func(name string) bool { return !strings.HasPrefix(name, "member_") })
			if len(names) > 0 {
				data = s.data(c.Path + "/" + slices.Max(names))
			}
		})
		if err == nil {
			break
		}
	}
	return data, err
}

// leader returns the address of the scheduler that is announced at the cluster's path.
func (c *cluster) leader() (string, error) {
	data, err := c.member()
	if err != nil || data == nil {
		return "", cmp.Or(err, errors.New("none is announced there"))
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
