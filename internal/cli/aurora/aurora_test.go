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

	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/zookeeper"
)

func TestUptimes(t *testing.T) {
	uptimes := []time.Duration{time.Minute, 48 * time.Hour, time.Second, time.Hour}
	for given, want := range map[string]string{"1m": "1m\t- 75.00 %", "1d12h": "1d12h\t- 25.00 %", "7d": "7d\t- 0.00 %", "soon": ""} {
		if got, err := UpCount(uptimes, given); got != want {
			t.Errorf("%s: %q, %v", given, got, err)
		}
	}
	for given, want := range map[string]string{"99": "99 percentile\t- 1 seconds", "30": "30 percentile\t- 3600 seconds", "100": ""} {
		if got, err := Uptime(uptimes, given); got != want {
			t.Errorf("%s: %q, %v", given, got, err)
		}
	}
}

func TestSchedulerInZooKeeper(t *testing.T) {
	needs.Time(t)
	server := zookeeper.Shared(t)
	defer zookeeper.End()
	dir := t.TempDir()
	env := func(string) string { return dir }
	host, port, _ := net.SplitHostPort(server.Addr)
	text := fmt.Appendf(nil, `[{"name": "eu1", "zk": %q, "zk_port": %s, "scheduler_zk_path": "/leader", "proxy_url": "http://127.0.0.1:1"}]`, host, port)
	if err := os.WriteFile(filepath.Join(dir, "clusters.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Scheduler("eu1", env); !errors.Is(err, ErrNoLeader) {
		t.Errorf("without a leader: %v", err)
	}
	conn, _, err := zk.Connect([]string{server.Addr}, zkPatience, zk.WithLogger(unlogged{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, node := range [][2]string{{"", ""}, {"/singleton_candidate_1", "x"}, {"/member_1", `{"additionalEndpoints": {"http": {"host": "127.0.0.1", "port": 2}}}`}} {
		if _, err := conn.Create("/leader"+node[0], []byte(node[1]), 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := Scheduler("eu1", env); got != "http://127.0.0.1:2" {
		t.Errorf("%q, %v", got, err)
	}
}
