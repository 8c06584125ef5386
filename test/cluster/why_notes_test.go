package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

func wantInWhy(t *testing.T, c *Cluster, job, text string, want bool) {
	t.Helper()
	if got := c.Dewar("job", "why", job); strings.Contains(got, text) != want {
		t.Errorf("want %q: %v, got\n%s", text, want, got)
	}
}

func TestWhyMentionsRecentFailure(t *testing.T) {
	needs.Time(t)
	Run(t, Config{Nodes: 1, Hosts: 1}, func(t *testing.T, c *Cluster) {
		c.Dewar("job", "create", "--wait", c.JobFile("web", Service("")))
		time.Sleep(61 * time.Minute)
		c.Tasks("www/prod/web")[0].Exit(7)
		time.Sleep(time.Minute)
		wantInWhy(t, c, "web", "ready again after 1 restart; last failure: web exited with status 7", true)
		time.Sleep(time.Hour)
		wantInWhy(t, c, "web", "status 7", false)
	})
}
