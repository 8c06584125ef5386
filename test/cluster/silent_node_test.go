package cluster_test

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/cluster"
)

// maxLoss is the virtual time that a command may lose to one node.
const maxLoss = 2 * time.Second

// listNodes sets the order of the nodes in DEWAR_SCHEDULER.
func (f fixture) listNodes(nodes ...*cluster.Node) {
	f.Client.URLs = nil
	for _, n := range nodes {
		f.Client.URLs = append(f.Client.URLs, n.URL)
	}
}

func TestCommandsWithSilentFirstNode(t *testing.T) {
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		followers := f.followers()
		f.listNodes(followers[0], followers[1], f.Leader())
		f.Net.Partition(followers[0].Name, "")
		backup := filepath.Join(f.Dir, "backup")
		for _, command := range []string{
			"job list", "job status web", "job why web", "job scale web 2", "cluster status", "cluster agents",
			"cluster backup " + backup, "cluster restore --yes " + backup,
		} {
			start := time.Now()
			output := f.Dewar(strings.Fields(command)...)
			if elapsed := time.Since(start); elapsed > maxLoss || strings.Contains(output, "unavailable") {
				f.Errorf("dewar %s took %v:\n%s", command, elapsed, output)
			}
		}
	})
}

// A node that is cut off from the others is used only if no current one responds.
func TestCommandsPreferCurrentNode(t *testing.T) {
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		leader, followers := f.Leader(), f.followers()
		f.listNodes(followers[0], followers[1], leader)
		f.Net.Partition(followers[0].Name, leader.Name)
		f.Net.Partition(followers[0].Name, followers[1].Name)
		f.create("late", serviceOf(1, "cmdline: serve"))
		time.Sleep(10 * time.Second)
		f.expect(0, "job list", "www/prod/late")
		f.Net.Partition("client", leader.Name)
		f.Net.Partition("client", followers[1].Name)
		f.expect(0, "job list", "out of date")
	})
}

// The other nodes redirect to the slow leader meanwhile.
func TestSlowLeaderGetsChangeOnce(t *testing.T) {
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		leader := f.Leader()
		f.listNodes(append([]*cluster.Node{leader}, f.followers()...)...)
		heal := f.Net.Delay("client", leader.Name, 2*time.Second)
		output := f.Dewar("job", "scale", web, "2")
		heal()
		time.Sleep(10 * time.Second)
		_, metrics := f.Get(leader.URL + "/metrics")
		var counts []string
		for line := range strings.Lines(metrics) {
			if strings.Contains(line, "requests_total") && strings.Contains(line, "/scale") {
				counts = append(counts, line)
			}
		}
		if len(counts) != 1 || !strings.HasSuffix(counts[0], " 1\n") || strings.Contains(output, "unavailable") {
			f.Errorf("the leader counted %q, want one request; the command printed:\n%s", counts, output)
		}
	})
}

func TestEventStreamLeavesSilentNode(t *testing.T) {
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		leader, followers := f.Leader(), f.followers()
		c := &client.Client{URLs: []string{followers[0].URL, followers[1].URL}, Dial: f.Client.Dial}
		time.AfterFunc(5*time.Second, func() {
			f.Net.Partition(followers[0].Name, "")
			f.TryDewar("job", "scale", web, "2", "--scheduler", leader.URL)
		})
		ctx, cancel := context.WithCancel(f.Context())
		defer cancel()
		start := time.Now()
		err := c.Follow(ctx, "", web, func(e v1.Event) error {
			if e.Kind == v1.EventScaled {
				cancel()
			}
			return nil
		})
		if loss := time.Since(start) - 5*time.Second; !errors.Is(err, context.Canceled) || loss > maxLoss {
			f.Errorf("Follow returned %v, %v after its node went silent", err, loss)
		}
	})
}

// Whether a job exists is for a current node to say, too.
func TestClientPrefersCurrentNotFound(t *testing.T) {
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		leader, followers := f.Leader(), f.followers()
		f.create("web", serviceOf(1, "cmdline: serve"))
		time.Sleep(time.Second)
		f.Net.Partition(followers[0].Name, leader.Name)
		f.Net.Partition(followers[0].Name, followers[1].Name)
		late := f.create("late", serviceOf(1, "cmdline: serve"))
		f.Dewar("job", "stop", "--wait", web)
		f.Dewar("job", "rm", web)
		time.Sleep(10 * time.Second)
		for _, test := range []struct {
			job  string
			urls []string
			want int
		}{
			{late, []string{followers[0].URL, leader.URL}, 0},
			{web, []string{followers[0].URL, leader.URL}, http.StatusNotFound},
			{late, []string{followers[0].URL}, http.StatusNotFound},
		} {
			c := &client.Client{URLs: test.urls, Dial: f.Client.Dial}
			if _, err := c.JobStatus(f.Context(), test.job); client.StatusCode(err) != test.want || (err == nil) != (test.want == 0) {
				f.Errorf("status of %s from %v: got the error %v, want status %d", test.job, test.urls, err, test.want)
			}
		}
	})
}
