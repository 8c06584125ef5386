package aurora

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

func TestUptimes(t *testing.T) {
	uptimes := []time.Duration{time.Minute, 48 * time.Hour, time.Second, time.Hour}
	for value, want := range map[string]string{"7d,60s,1d12h,90s": "1 mins\t- 75.00 %\n90 secs\t- 50.00 %\n36 hrs\t- 25.00 %\n7 days\t- 0.00 %\n", "soon": ""} {
		if got, err := formatUpCounts(uptimes, value); got != want {
			t.Errorf("%s: got %q, %v; want %q", value, got, err, want)
		}
	}
	for value, want := range map[string]string{"30,99.5": "99.5 percentile\t- 1.0 seconds\n30.0 percentile\t- 3600.0 seconds\n", "100": ""} {
		if got, err := formatUptimes(uptimes, value); got != want {
			t.Errorf("%s: got %q, %v; want %q", value, got, err, want)
		}
	}
}

func TestSchedulerInZooKeeper(t *testing.T) {
	needs.Time(t)
	server := zookeeper.Shared(t)
	defer zookeeper.StopShared()
	dir := t.TempDir()
	env := func(string) string { return dir }
	host, port, _ := net.SplitHostPort(server.Addr)
	text := fmt.Appendf(nil, `[{"name": "eu1", "zk": %q, "zk_port": %s, "scheduler_zk_path": "/leader", "proxy_url": "http://127.0.0.1:1"}]`, "no..such.host,"+host, port)
	if err := os.WriteFile(filepath.Join(dir, "clusters.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := findScheduler("eu1", env); !errors.Is(err, errNoLeader) {
		t.Errorf("without a leader: got %v, want errNoLeader", err)
	}
	conn, _, err := zk.Connect([]string{server.Addr}, zkTimeout, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, node := range [][2]string{{"", ""}, {"/singleton_candidate_1", "x"}, {"/member_1", `{"additionalEndpoints": {"http": {"host": "127.0.0.1", "port": 2}}}`}} {
		if _, err := conn.Create("/leader"+node[0], []byte(node[1]), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := findScheduler("eu1", env); got != "http://127.0.0.1:2" {
		t.Errorf("got %q, %v; want the leader's address", got, err)
	}
}
