package aurora

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/zookeeper"
)

func TestMain(m *testing.M) {
	status := m.Run()
	zookeeper.End()
	os.Exit(status)
}

func TestAnnouncer(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const set, absence = "/aurora/scheduler", 500 * time.Millisecond
	server := zookeeper.Shared(t)
	connect := func() *zk.Conn {
		conn, _, err := zk.Connect([]string{server.Addr}, time.Minute, zk.WithLogInfo(false))
		must(t, err)
		t.Cleanup(conn.Close)
		return conn
	}
	conn := connect()
	lead := func(address string, term uint64) (stop func()) {
		a, err := NewAnnouncer(set, "zk://me:secret@"+server.Addr+"/mesos", address)
		must(t, err)
		a.Log, a.absence = t.Logf, absence
		ctx, stop := context.WithCancel(t.Context())
		var leading sync.WaitGroup
		leading.Go(func() { a.Lead(ctx, term) })
		t.Cleanup(leading.Wait)
		return stop
	}
	await := func(want string) { // the endpoints of the one member; "": there is none
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			names, _, err := conn.Children(set)
			names = slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, "member_") })
			var e struct{ AdditionalEndpoints json.RawMessage }
			if len(names) == 1 {
				data, _, _ := conn.Get(set + "/" + names[0])
				err = json.Unmarshal(data, &e)
			}
			if len(names) > 1 || time.Now().After(end) {
				t.Fatalf("there are %q with %s, not %s (%v)", names, e.AdditionalEndpoints, want, err)
			}
			if err == nil && string(e.AdditionalEndpoints) == want {
				return
			}
		}
	}
	const one, two = `{"http":{"host":"s1","port":8081}}`, `{"https":{"host":"s2","port":443}}`
	stop := lead("http://s1:8081", 1)
	await(one)
	stopNext := lead("https://s2", 2) // the first does not know yet that it leads no more
	await(two)
	stop()

	candidate := func() (string, error) {
		return conn.Create(set+"/singleton_candidate_", nil, zk.FlagEphemeral|zk.FlagSequence, zk.WorldACL(zk.PermAll))
	}
	if _, err := candidate(); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("without the password: %v", err)
	}
	must(t, conn.AddAuth("digest", []byte("me:secret")))
	aurora, err := candidate()
	must(t, err)
	await("")
	gone := time.Now()
	must(t, conn.Delete(aurora, -1))
	if await(two); time.Since(gone) < absence {
		t.Error("the path is taken while Aurora restarts")
	}

	server.Stop()
	must(t, server.Forget())
	must(t, server.Start())
	conn = connect()
	await(two)
	stopNext()
	await("")
}

func TestPathWithoutZooKeeper(t *testing.T) {
	for _, where := range []string{"/aurora", "aurora/scheduler", "zk://z1"} {
		if _, err := NewAnnouncer(where, "m1:5050", "http://s1:8081"); err == nil {
			t.Errorf("%s is accepted", where)
		}
	}
}

// A ZooKeeper that is starting may accept a connection and never answer on it.
func TestSilentZooKeeper(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer l.Close()
	must(t, l.SetDeadline(time.Now().Add(40*time.Second)))
	a, err := NewAnnouncer("zk://"+l.Addr().String()+"/dewar", "", "http://s1:8081")
	must(t, err)
	a.Log = t.Logf
	var leading sync.WaitGroup
	leading.Go(func() { a.Lead(t.Context(), 1) })
	t.Cleanup(leading.Wait)
	for range 2 {
		c, err := l.Accept()
		must(t, err)
		defer c.Close()
	}
}
