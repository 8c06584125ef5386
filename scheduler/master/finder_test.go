package master_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

// One master of a list does not resolve, one is dead, and another one redirects to the leader.
func TestListOfMasters(t *testing.T) {
	t.Parallel()
	cluster := newCluster(t)
	follower := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "//"+cluster.Master()+"/api/v1/scheduler") // the same form as in Mesos
		w.WriteHeader(http.StatusTemporaryRedirect)
	}))
	defer follower.Close()
	c := open(t, master.Config{Masters: "no..such.host:5050, 127.0.0.1:1, " + follower.Listener.Addr().String()})
	c.Subscribe("")
	if n := <-c.Events(); n.Subscribed == nil || n.Subscribed.Master != cluster.Master() {
		t.Errorf("got %+v, want a subscription", n)
	}
	if !c.Probe(t.Context()) {
		t.Error("the probe does not reach the leader")
	}
}

// A master that only redirects to an unreachable leader is of no use.
func TestProbeRequiresLeadingMaster(t *testing.T) {
	t.Parallel()
	standby := httptest.NewServer(http.RedirectHandler("http://"+ports.Address(t)+"/api/v1/scheduler", http.StatusTemporaryRedirect))
	defer standby.Close()
	if open(t, master.Config{Masters: standby.Listener.Addr().String()}).Probe(t.Context()) {
		t.Error("the probe succeeded without a leading master")
	}
}

// The scheduler waits until a master is elected. The first node in ZooKeeper is the
// leader.
func TestElectedMaster(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	server := zookeeper.Shared(t)
	cluster := newCluster(t)
	conn, _, err := zk.Connect([]string{server.Addr}, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	create := func(node, data string) {
		t.Helper()
		if _, err := conn.Create(node, []byte(data), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}
	node := fmt.Sprintf("/mesos-%d", time.Now().UnixNano())
	create(node, "")
	create(node+"/log_replicas", "")
	c := open(t, master.Config{Masters: "zk://no..such.host," + server.Addr + node}) // a name that does not resolve is skipped
	c.Subscribe("")
	_, port, _ := strings.Cut(cluster.Master(), ":")
	create(node+"/json.info_0000000007", `{"address":{"hostname":"localhost","ip":"127.0.0.1","port":`+port+`},"hostname":"localhost","id":"x","ip":16777343,"pid":"master@127.0.0.1:`+port+`","port":`+port+`,"version":"1.11.0"}`)
	if n := <-c.Events(); n.Subscribed == nil || n.Subscribed.Master != cluster.Master() {
		t.Errorf("got %+v, want a subscription", n)
	}
	create(node+"/json.info_0000000003", `{"ip":16777343,"port":`+port+`}`) // the format of masters before 0.24
	c.Subscribe("")
	if n := <-c.Events(); n.Subscribed == nil || n.Subscribed.Master != cluster.Master() {
		t.Errorf("got %+v, want a subscription", n)
	}
}

// Open reports an invalid configuration, without the password.
func TestInvalidConfig(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		config master.Config
		says   string
	}{
		{master.Config{}, "no master specified"},
		{master.Config{Masters: "http://m:5050"}, "invalid master address"},
		{master.Config{Masters: "zk:///mesos"}, "no server specified"},
		{master.Config{Masters: "zk://hunter2@h:2181/mesos"}, "USER:PASSWORD"},
		{master.Config{Masters: "zk://u:hunter2@/mesos"}, "no server specified"},
		{master.Config{Masters: "m", Secret: "hunter2"}, "requires a principal"},
		{master.Config{Masters: "m", Roles: []string{"a//b"}}, "invalid Mesos role"},
	} {
		_, err := master.Open(c.config)
		if err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: got %v, want an error with %q", c.config, err, c.says)
		}
	}
}
