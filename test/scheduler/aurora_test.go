package scheduler

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/zookeeper"
)

// A client that Thrift's compiler has made, with Python's library, makes every call of Aurora's
// that has a meaning here.
func TestAuroraClient(t *testing.T) {
	needs.Time(t)
	needs.File(t, "/usr/lib/python3/dist-packages/thrift")
	generated := t.TempDir()
	if out, err := exec.Command(needs.Program(t, "thrift"), "--gen", "py", "-out", generated, "testdata/aurora/calls.thrift").CombinedOutput(); err != nil {
		t.Fatalf("thrift: %v\n%s", err, out)
	}
	for _, form := range []string{"x-thrift", "vnd.apache.thrift.binary"} {
		t.Run(form[strings.LastIndexByte(form, '.')+1:], func(t *testing.T) {
			groups := localGroups(t)
			w := startLocal(t, "--agents", "2")
			w.await("the cluster", func() bool { return w.Do(t.Context(), "GET", "/leader", nil, nil) == nil })
			token, err := w.dewar("token").Output()
			if err != nil {
				t.Error(err)
			}
			script := exec.Command("/usr/bin/python3", "testdata/aurora/client.py", w.URLs[0], strings.TrimSpace(string(token)), "application/"+form)
			script.Env = []string{"PYTHONPATH=" + generated}
			if out, err := script.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
			for path, want := range map[string]string{
				"/scheduler": "/", "/scheduler/www": "/", "/scheduler/www/test": "/", "/updates": "/history",
				"/scheduler/www/test/web": "/jobs/www/test/web", "/scheduler/www/test/web/update/x": "/jobs/www/test/web",
				"/scheduler/www/test/web/1": "/jobs/www/test/web/1",
			} {
				w.leadsTo(path, want, "www/test/web")
			}
			if err := w.cluster.Process.Signal(syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
			w.ended(0, groups)
		})
	}
}

// leadsTo checks that an address leads to a page with a text.
func (w *world) leadsTo(path, page, text string) {
	w.Helper()
	answer, err := http.Get(w.URLs[0] + path)
	if err != nil {
		w.Fatal(err)
	}
	defer answer.Body.Close()
	if body, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusOK || answer.Request.URL.Path != page || !strings.Contains(string(body), text) {
		w.Errorf("%s leads to %s, %s:\n%s", path, answer.Request.URL, answer.Status, body)
	}
}

// ZooKeeper names the node that leads, and the others send Aurora's clients there.
func TestAuroraFindsLeader(t *testing.T) {
	needs.Time(t)
	server := zookeeper.Shared(t)
	t.Cleanup(server.Stop)
	conn, _, err := zk.Connect([]string{server.Addr}, patience, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c := newTrio(t)
	for range 3 {
		n := c.newNode()
		n.options = append(n.options, "--aurora-zk-path", "zk://"+server.Addr+"/dewar/scheduler")
		c.addHere(n)
	}
	c.await("three nodes", func() bool { return c.voters() == 3 })
	var leader *node
	announced := func() bool {
		names, _, _ := conn.Children("/dewar/scheduler")
		if len(names) > 1 {
			t.Fatalf("there are %q", names)
		}
		if leader = c.leader(nil); leader == nil || len(names) == 0 {
			return false
		}
		data, _, _ := conn.Get("/dewar/scheduler/" + names[0])
		return strings.Contains(string(data), `"additionalEndpoints":{"http":{"host":"127.0.0.1","port":`+strings.TrimPrefix(leader.url, "http://127.0.0.1:")+"}}")
	}
	c.await("the leader's node", announced)
	lost := leader
	lost.kill()
	c.await("the next leader's node", announced)
	lost.start()
	is := func(answer *http.Response, err error) string {
		if err != nil {
			return err.Error()
		}
		defer answer.Body.Close()
		return fmt.Sprint(answer.StatusCode, " http://", answer.Request.URL.Host)
	}
	for _, n := range c.nodes {
		c.await("the answers of "+n.url, func() bool {
			return announced() && is(http.Get(n.url+"/leaderhealth")) == map[bool]string{true: "200 ", false: "503 "}[n == leader]+n.url &&
				is(http.Post(n.url+"/api", "application/json", strings.NewReader(`[1,"getJobs",1,0,{}]`))) == "200 "+leader.url
		})
	}
}
