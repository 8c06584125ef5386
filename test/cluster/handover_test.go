package cluster_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// followers returns the nodes that do not lead.
func (f fixture) followers() []*cluster.Node {
	leader := f.Leader()
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(n *cluster.Node) bool { return n == leader })
}

// Whichever follower reaches the master takes over, and keeps leading after the cut.
func TestHandoverToNodeThatReachesMaster(t *testing.T) {
	needs.Time(t)
	for i := range 2 {
		t.Run(fmt.Sprint("follower=", i), func(t *testing.T) {
			run(t, cluster.Config{Nodes: 3, SlowRaft: true}, func(f fixture) {
				f.create("web", serviceOf(1, "cmdline: serve"))
				followers := f.followers()
				heal := f.Net.Partition(f.Leader().Name, "master")
				f.Net.Partition(followers[1-i].Name, "master")
				lost := f.Tasks(web)[0]
				lost.LoseShim()
				time.Sleep(100 * time.Second)
				if tasks := f.Tasks(web); len(tasks) != 1 || tasks[0] == lost {
					f.Errorf("%v run, want a replacement of %v", tasks, lost)
				}
				heal()
				time.Sleep(time.Minute)
				if got := f.countLogLines("this node is now the leader"); got != 2 {
					f.Errorf("number of terms = %v, want 2", got)
				}
				leader := f.Leader()
				if leader == nil {
					f.Fatalf("got no leader, want %s", followers[i].Name)
				}
				if leader != followers[i] {
					f.Errorf("leader = %s, want %s", leader.Name, followers[i].Name)
				}
			})
		})
	}
}

func TestNoHandoverWithoutBetterNode(t *testing.T) {
	run(t, cluster.Config{Nodes: 3, SlowRaft: true}, func(f fixture) {
		for _, outage := range []time.Duration{time.Second, 12 * time.Second, 2 * time.Minute} {
			f.StopMaster()
			time.Sleep(outage)
			f.StartMaster()
			time.Sleep(20 * time.Second)
		}
		for _, cut := range []struct {
			from  string
			lasts time.Duration
		}{{"", 3 * time.Minute}, {f.Leader().Name, 8 * time.Second}} {
			heal := f.Net.Partition("master", cut.from)
			f.Net.Reset("master", cut.from)
			time.Sleep(cut.lasts)
			heal()
			time.Sleep(30 * time.Second)
		}
		f.expect(0, "cluster status", "connected")
		if terms := f.countLogLines("this node is now the leader"); terms != 1 {
			f.Errorf("got %d terms, want 1", terms)
		}
	})
}

// Every node reaches the master, and would be rejected as well.
func TestNoHandoverIfSubscriptionIsRejected(t *testing.T) {
	run(t, cluster.Config{Nodes: 3, SlowRaft: true}, func(f fixture) {
		f.Mesos.Calls.Add(faults.Rule{Fault: faults.Reject, Message: "SUBSCRIBE", Status: http.StatusForbidden})
		f.StartMaster()
		time.Sleep(2 * time.Minute)
		f.expect(0, "cluster status", "403")
		if terms := f.countLogLines("this node is now the leader"); terms != 1 {
			f.Errorf("got %d terms, want 1", terms)
		}
	})
}

// A node that returns delays its DNS answers until it has caught up, and only until then.
func TestReturningNodeAnswersPromptlyOnlyFromCurrentState(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		const name = "_http._tcp.web.prod.www.dewar.internal"
		f.create("web", cluster.Service(""))
		leader, followers := f.Leader(), f.followers()
		away := followers[0]
		lookUp := func(n *cluster.Node) (ports []int, prompt bool) {
			start := time.Now()
			ports = must(n.LookupSRV(name))
			return ports, time.Since(start) < 100*time.Millisecond
		}
		for _, outage := range []time.Duration{70 * time.Second, 77 * time.Second} { // raft's backoff differs at the end
			healLeader, healFollower := f.Net.Partition(away.Name, leader.Name), f.Net.Partition(away.Name, followers[1].Name)
			f.Dewar("job", "restart", web, "--scheduler", leader.URL)
			time.Sleep(outage)
			current, _ := lookUp(leader)
			healLeader()
			healFollower()
			for end := time.Now().Add(12 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				if ports, prompt := lookUp(away); prompt && !slices.Equal(ports, current) {
					f.Fatalf("%s promptly answered %v, want %v", away.Name, ports, current)
				}
			}
			for range 60 {
				time.Sleep(100 * time.Millisecond)
				if _, prompt := lookUp(away); !prompt {
					f.Fatalf("%s has caught up, but answers late", away.Name)
				}
			}
		}
	})
}
