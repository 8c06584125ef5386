package scheduler

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

const (
	etcdKey    = "etcd/prod/etcd"
	etcdReadme = "../examples/etcd/README.md"
)

// etcdFixture runs examples/etcd, and a client that writes to it.
type etcdFixture struct {
	*tutorial
	jobFile   string // its content, with free ports and short waits
	port      string // for clients
	mu        sync.Mutex
	members   []string     // the client address of each instance
	committed atomic.Int64 // the keys below this number were acknowledged
}

func startEtcd(t *testing.T) *etcdFixture {
	first := ports.Range(t, 3)
	dnsPort, dir := strconv.Itoa(first), t.TempDir()
	f := &etcdFixture{port: strconv.Itoa(first + 1)}
	read := func(name string) string {
		content, err := os.ReadFile(filepath.Join("../../examples/etcd", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	f.jobFile = strings.NewReplacer(
		"8053", dnsPort, "2379", f.port, "2380", strconv.Itoa(first+2),
		"10s", "200ms", "interval: 2s, timeout: 2s", "interval: 200ms, timeout: 30s",
	).Replace(read("etcd.yaml"))
	for name, content := range map[string]string{"etcd.yaml": f.jobFile, "member.sh": read("member.sh")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	f.tutorial = startTutorial(t, dir, "--agent-ips", "--dns-listen", "127.0.0.1:"+dnsPort, filepath.Join(dir, "etcd.yaml"))
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := f.command("dewar job why etcd; dewar job logs etcd | tail -n 30").CombinedOutput() // for diagnosis only
			t.Logf("%s", out)
		}
		_ = f.command("dewar job kill --now --wait " + etcdKey).Run() // faster: the last member would wait for its peers
	})
	f.waitUntilReady()
	return f
}

// configure writes the job file with a value for a setting of etcd.
func (f *etcdFixture) configure(preVote string) {
	content := strings.Replace(f.jobFile, `PRE_VOTE: "true"`, `PRE_VOTE: "`+preVote+`"`, 1)
	if err := os.WriteFile(filepath.Join(f.dir, "etcd.yaml"), []byte(content), 0o644); err != nil || content == f.jobFile {
		f.Fatalf("cannot change the job file: %v", err)
	}
}

// waitUntilReady waits for three ready members, and updates their addresses.
func (f *etcdFixture) waitUntilReady() {
	f.Helper()
	f.waitFor("three ready members", func() bool {
		list, err := f.ListEndpoints(context.Background(), etcdKey, "client")
		if err != nil || len(list) != 3 {
			return false
		}
		members := make([]string, 3)
		for _, e := range list {
			members[e.Instance] = net.JoinHostPort(e.Address, f.port)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.members = members
		return true
	})
}

func (f *etcdFixture) addresses() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.members
}

// callEtcd makes a request to the JSON API of a member. The API encodes []byte as JSON does.
func callEtcd(member, path string, request map[string]any, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	resp, err := (&http.Client{Timeout: 2 * time.Second}).Post("http://"+member+"/v3"+path, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(response)
}

// write writes consecutive keys to the members in turn. It repeats a key until it is acknowledged.
func (f *etcdFixture) write(ctx context.Context) {
	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Appendf(nil, "key%d", f.committed.Load())
		if callEtcd(f.addresses()[i%3], "/kv/put", map[string]any{"key": key, "value": key}, new(any)) == nil {
			f.committed.Add(1)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// watchQuorum fails the test if two members are down at once. Writes cannot show that, because
// they also pause during an election.
func (f *etcdFixture) watchQuorum(ctx context.Context) {
	isDown := func(member string) bool {
		conn, err := net.DialTimeout("tcp", member, waitTimeout)
		if err == nil {
			conn.Close()
		}
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		members := f.addresses()
		down := slices.DeleteFunc(slices.Clone(members), func(member string) bool { return !isDown(member) })
		if len(down) > 1 && isDown(down[0]) { // again, since this goroutine may have stalled
			f.Errorf("the members %q are down at once", down)
			return
		}
	}
}

func (f *etcdFixture) waitForWrites(when string) {
	f.Helper()
	want := f.committed.Load() + 5
	f.waitFor("writes "+when, func() bool { return f.committed.Load() >= want })
}

// checkData checks that each member has all acknowledged keys, and that there are three members.
func (f *etcdFixture) checkData() {
	f.Helper()
	for _, member := range f.addresses() {
		var resp struct {
			KVs     []struct{ Value []byte }
			Members []any
		}
		f.waitFor("the data of "+member, func() bool {
			return callEtcd(member, "/kv/range", map[string]any{"key": []byte("key"), "range_end": []byte("kez")}, &resp) == nil &&
				callEtcd(member, "/cluster/member/list", map[string]any{}, &resp) == nil
		})
		found := map[string]bool{}
		for _, kv := range resp.KVs {
			found[string(kv.Value)] = true
		}
		for i := range f.committed.Load() {
			if !found[fmt.Sprint("key", i)] {
				f.Fatalf("%s has lost key %d of %d", member, i, f.committed.Load())
			}
		}
		if len(resp.Members) != 3 {
			f.Errorf("%s lists the members %v", member, resp.Members)
		}
	}
}

func TestEtcdExample(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.AnyUser(t)
	needs.Program(t, "etcd")
	needs.Program(t, "etcdctl")
	needs.Program(t, "dig")
	needs.Program(t, "curl")
	t.Parallel()
	f := startEtcd(t)
	tasks := func() []string {
		running := f.running("/v1/jobs/" + etcdKey)
		return []string{running[0].ID, running[1].ID, running[2].ID}
	}
	first := tasks()
	f.runLine("dewar job run etcd.yaml")
	if now := tasks(); !slices.Equal(now, first) {
		t.Errorf("deploying the same file replaced %q by %q", first, now)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { f.write(ctx) })
	wg.Go(func() { f.watchQuorum(ctx) })
	f.waitForWrites("after the start")

	f.configure("1")
	f.follow(etcdReadme, "Restart and update")
	f.waitForWrites("after the update")
	if now := tasks(); slices.ContainsFunc(first, func(id string) bool { return slices.Contains(now, id) }) {
		t.Errorf("the restart and the update left some of %q running", first)
	}

	// The second drain has to wait until the first host is back.
	running := f.running("/v1/jobs/" + etcdKey)
	f.runLine("dewar cluster drain --wait " + running[0].Host)
	f.runLine("dewar cluster drain " + running[2].Host)
	f.waitForWrites("during a drain")
	f.runLine("dewar cluster activate " + running[0].Host)
	f.runLine("dewar cluster drain --wait " + running[2].Host)
	f.runLine("dewar cluster activate " + running[2].Host)
	f.waitUntilReady()

	f.sendCommand("was killed", "kill-agent", strings.TrimPrefix(running[1].Host, "agent"))
	f.waitForWrites("without a host")
	f.waitFor("the loss of the host", func() bool { return len(f.running("/v1/jobs/"+etcdKey)) == 2 })
	f.follow(etcdReadme, "Replace a member")
	f.waitUntilReady()
	f.waitForWrites("after the replacement")
	cancel()
	wg.Wait()
	f.checkData()

	// A stop exits with status 4 while a lost member could still be running. An idle scheduler notices the
	// return of a host only after minutes, unless the drain of an unknown host makes it look for agents.
	f.sendCommand("was restarted", "return-agent", strings.TrimPrefix(running[1].Host, "agent"))
	f.runLine("timeout 60 sh -c 'while dewar cluster agents | grep -qw lost; do dewar cluster drain --wait no-such-host; done; true'")

	// All members crash, and an update that would repair them is stuck.
	f.configure("invalid")
	f.runLine("dewar job kill --now --wait " + etcdKey + " && dewar job create etcd.yaml")
	f.configure("t")
	f.runLine("dewar job update etcd.yaml")
	f.follow(etcdReadme, "Repair a quorum that is entirely down")
	f.checkData()
}
