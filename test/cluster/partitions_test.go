package cluster

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// This file has the faults that hide serving tasks from the scheduler, and histories that are about them.

// partitions is what a history records about those faults.
type partitions struct {
	takedowns    []*Task   // the tasks that have cut off or rebooted their hosts
	incidents    int       // the number of other faults of hosts, the master and the leader
	otherCommand time.Time // when a user last ran a command that stops tasks outside a rollout
	maxAtOnce    int       // the largest batch size of a restart
}

// maxTakedowns ends the histories in which a revision that takes down hosts stays deployed.
const maxTakedowns = 6

// isolateMaster cuts the master off from all hosts and, unless onlyHosts is set, from the scheduler. The
// hosts fall silent within one ping interval, so the master loses them one after the other.
func (h *history) isolateMaster(onlyHosts bool, lasts time.Duration) {
	if !onlyHosts {
		h.must(h.injectFault("partition", "master", nil, lasts))
	}
	for i, host := range h.Hosts {
		delay := time.Duration(i) * 12 * time.Second / time.Duration(len(h.Hosts))
		cut := func() { h.must(h.injectFault("partition", host.Name, nil, lasts-delay)) }
		if host.isReachable() && delay < lasts {
			h.heals = append(h.heals, heal{time.Now().Add(delay), cut})
		}
	}
}

// takeDownHosts carries out the words cut-off and reboot of the running tasks. It returns the earlier of
// next and the time at which the next one is due.
func (h *history) takeDownHosts(next time.Time) time.Time {
	h.mu.Lock()
	tasks := slices.DeleteFunc(slices.Clone(h.tasks), func(t *Task) bool {
		return !t.isAlive() || t.started.IsZero() || !takesDownHost(t) || slices.Contains(h.takedowns, t)
	})
	h.mu.Unlock()
	for _, t := range tasks {
		words := parseOptions(version(&t.Spec))
		due := t.started.Add(h.duration(cmp.Or(words["cut-off"], words["reboot"])))
		switch {
		case len(h.takedowns) >= maxTakedowns || !t.Host.isReachable():
		case time.Now().Before(due):
			next = slices.MinFunc([]time.Time{next, due}, time.Time.Compare)
		default:
			h.takedowns = append(h.takedowns, t)
			h.lastLine = time.Now()
			if words["reboot"] != "" {
				h.must(h.injectFault("crash", t.Host.Name, nil, 40*time.Second))
			} else {
				h.must(h.injectFault("partition", t.Host.Name, nil, 9*time.Minute))
			}
		}
	}
	return next
}

func takesDownHost(t *Task) bool {
	return strings.Contains(version(&t.Spec), " cut-off=") || strings.Contains(version(&t.Spec), " reboot=")
}

// recordLine records what the checks of this file need to know about a line.
func (p *partitions) recordLine(words []string) {
	switch {
	case words[0] != "dewar":
		if len(words) > 1 && (words[1] == "master" || words[1] == "leader" || strings.HasPrefix(words[1], "host")) {
			p.incidents++
		}
	case words[1] != "update" && !slices.Contains([]string{"update", "restart", "revert"}, words[2]):
		p.otherCommand = time.Now()
	case slices.Contains(words, "--batch-size"):
		size, _ := strconv.Atoi(words[slices.Index(words, "--batch-size")+1])
		p.maxAtOnce = max(p.maxAtOnce, size)
	}
}

// partitionStories are the lines that follow the creation of a service. ROLLOUT starts an update or a restart.
var partitionStories = []string{
	"ROLLOUT;PAUSE;isolate master OUTAGE",
	"isolate master hosts for 4m;wait 100s;ROLLOUT",
	"crash HOST for 12m;kill master for 3s;PAUSE;ROLLOUT",
	"dewar job update a JOB v=0 ready=never cut-off=2s",
	"UPDATE;wait 70s;dewar update rollback KEY;PAUSE;isolate master OUTAGE",
	"dewar job update a JOB v=0 ready=never reboot=2s",
	"ROLLOUT;PAUSE;isolate master hosts OUTAGE",
	"dewar job update a JOB v=0 ready=3s cut-off=8s;wait 3m;dewar update promote KEY",
	"partition HOST for 3m;wait 95s;ROLLOUT",
	"ROLLOUT;PAUSE;crash HOST for 12m",
}

// generatePartition returns the history of a seed in which one rollout meets one of the partitionStories.
func generatePartition(seed uint64) []string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 1)), enabled: map[string]bool{}, jobs: map[string]jobText{}, strict: true, share: 0.25}
	story := partitionStories[seed%uint64(len(partitionStories))]
	g.hosts = 2 + g.IntN(4)
	if strings.Contains(story, "cut-off") { // there must be a third host to lose
		g.hosts = 5
	}
	j := jobText{size: max(2, g.hosts-g.IntN(3)), shape: g.some(storage), behavior: "ready=12s"}
	settings := g.some("sla_aware: true", "batch_size: 2", "canary: 1|canary: 1, auto_promote: true", "rollback_on_failure: false")
	settings = append(settings, g.choose("watch: 10s|watch: 45s"), "start_timeout: 5m")
	j.fields = g.some("partition_policy: {reschedule: false}|partition_policy: {delay_secs: 1m}")
	j.fields = append(j.fields, fmt.Sprint("instances: ", j.size), `constraints: {host: "limit:1"}`, "service: true", "update_config: {"+strings.Join(settings, ", ")+"}")
	g.jobs["a"] = j
	g.addf("cluster nodes=1 hosts=%d", g.hosts)
	g.addf("dewar job create a %s", j)
	g.addLines("a", strings.NewReplacer(
		"ROLLOUT", g.choose("dewar job update a JOB v=2|dewar job restart KEY"), "UPDATE", "dewar job update a JOB v=2",
		"PAUSE", g.choose("wait 1s|wait 7s|wait 20s"), "OUTAGE", g.choose("for 80s|for 2m|for 4m"),
	).Replace("wait 30s;"+story))
	return g.lines
}

// TestPartitions is like TestSimulation, with the histories of generatePartition.
func TestPartitions(t *testing.T) {
	count := cmp.Or(*historyCount, 4*len(partitionStories))
	if needs.Short() {
		count = len(partitionStories)
	}
	for seed := *firstSeed; seed < *firstSeed+uint64(count); seed++ {
		runSeed(t, seed, generatePartition(seed), nil)
	}
}
