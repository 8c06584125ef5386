package scheduler

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/mesostest"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/netns"
	"github.com/dewarhq/dewar/test/soak"
)

// Each of three nodes has its own network. The leader is partitioned, alternately from the other
// nodes only, so that it still reaches the master and clients, and from everything.
func TestLeaderIsCutOff(t *testing.T) {
	needs.AnyUser(t)
	mesostest.RequireMinimesos(t)
	want := soak.Promised(t, 4, 100)
	c := newHACluster(t)
	peerNet, clientNet := netns.NewSwitch(t, "between", "10.0.0"), netns.NewSwitch(t, "front", "10.0.1")
	cables := map[*node][]*netns.Cable{}
	for i := range 3 {
		space := netns.New(t, fmt.Sprintf("n%d", i+1))
		n := c.newNode()
		cables[n] = []*netns.Cable{peerNet.Connect(space), clientNet.Connect(space)}
		c.move(n, space, clientNet.Namespace, cables[n][1].Address+":8081")
		var l net.Listener
		if err := netns.Do(clientNet.Namespace, func() (err error) { l, err = net.Listen("tcp", clientNet.Address+":0"); return err }); err != nil {
			t.Fatal(err)
		}
		c.add(n, cables[n][0].Address+":7000", l)
	}
	c.survive("the leader of three schedulers cut off from the others or from everything, while jobs change and agents are lost", want, func(i int, lost *node) (clearFault func()) {
		cut := cables[lost][:1+i%2]
		for _, one := range cut {
			one.Unplug()
		}
		return func() {
			if len(cut) == 1 {
				c.checkRejects(lost)
			}
			for _, one := range cut {
				one.Plug()
			}
		}
	})
}

// move puts a node into a space, with its API at an address there. Clients reach it
// through another space.
func (f *fixture) move(n *node, namespace, through, address string) {
	f.Helper()
	n.wrapper = []string{"ip", "netns", "exec", namespace}
	n.options = append(n.options, "--listen", address, "--url", n.url, "--insecure")
	l, err := net.Listen("tcp", strings.TrimPrefix(n.url, "http://"))
	if err != nil {
		f.Fatal(err)
	}
	serve(f.T, l, func(downstream net.Conn) {
		defer downstream.Close()
		var upstream net.Conn
		if netns.Do(through, func() (err error) { upstream, err = net.DialTimeout("tcp", address, soon); return err }) != nil {
			return // as if the port were closed
		}
		go func() {
			defer upstream.Close()
			_, _ = io.Copy(upstream, downstream) // until either side closes
		}()
		_, _ = io.Copy(downstream, upstream)
	})
}

// checkRejects checks that a disconnected node confirms no change.
func (c *haCluster) checkRejects(lost *node) {
	c.Helper()
	for job := range c.jobs {
		one := client.Client{URLs: []string{lost.url}, RetryTimeout: time.Nanosecond}
		if err := one.Do(context.Background(), http.MethodPost, job+"/kill", struct{}{}, nil); err == nil {
			c.Errorf("a partitioned node confirmed the kill of %s", job)
		}
	}
}
