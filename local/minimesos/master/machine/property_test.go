package machine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// After any sequence of events the accounting is consistent, and no offer exceeds what is
// free.
func TestResourceAccounting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newCluster()
		c.do("register a cpus=2,mem=512,ports=1-9")
		c.do("register b cpus=2,mem=512")
		c.do("subscribe web timeout=30 role=x role=y")
		c.do("subscribe old timeout=30 no-capabilities no-checkpoint")
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			command := randomCommand(t, c)
			t.Log(command)
			c.do(command)
			if problem := c.checkInvariants(); problem != "" {
				t.Fatalf("after %q: %s", command, problem)
			}
		}
	})
}

// randomCommand returns a random command that is possible now.
func randomCommand(t *rapid.T, c *cluster) string {
	pick := func(of ...string) string { return rapid.SampledFrom(of).Draw(t, "pick") }
	agent, f := pick("a", "b"), pick("web", "old")
	h, offers := c.hosts[agent], sortedKeys(c.m.offers)
	command := pick("accept", "accept", "accept", "update", "update", "update", "acknowledge", "acknowledge", "decline", "kill",
		"disconnect", "freeze", "reregister", "executor-exited", "close-stream", "subscribe", "wait 1s", "wait 10s", "wait 2m", "restart",
		"drain", "deactivate", "reactivate", "schedule-maintenance", "unregister", "revive", "suppress")
	switch tasks := slices.Sorted(maps.Keys(h.tasks)); command {
	case "accept", "decline":
		if len(offers) == 0 {
			return "wait 1s"
		}
		text := command + " " + f + " " + pick(offers...)
		for range rapid.IntRange(0, 3).Draw(t, "tasks") * strings.Count(command, "accept") {
			text += fmt.Sprintf(" t%d%s@%s:%s", rapid.IntRange(0, 9).Draw(t, "task"), pick("", "/x", "/y"), agent, pick("cpus=0.3", "mem=100", "ports=2-3", "cpus=0.1,mem=32"))
		}
		return text
	case "update":
		if h.conn == 0 || len(tasks) == 0 {
			return "wait 1s"
		}
		return "update " + agent + " " + pick(tasks...) + " " + pick("RUNNING", "FINISHED", "FAILED")
	case "acknowledge":
		if known := sortedKeys(c.frameworks[f].uuids); len(known) > 0 {
			return "acknowledge " + f + " " + pick(known...) + " " + agent
		}
		return "wait 1s"
	case "kill":
		return "kill " + f + " t" + pick("0", "1", "2")
	case "executor-exited":
		return "executor-exited " + agent + " " + f + " " + pick("x", "y")
	case "disconnect", "freeze", "reregister", "drain", "deactivate", "reactivate", "schedule-maintenance", "unregister":
		return command + " " + agent
	case "close-stream", "subscribe", "revive", "suppress":
		return command + " " + f
	}
	return command
}
