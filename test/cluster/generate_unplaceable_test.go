package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// unplaceableInterval is how many seeds there are for each one with a history of generateUnplaceable, and
// for each one with a history of generateTolerant.
const unplaceableInterval = 4

// serviceKinds are the themes of generateUnplaceable.
var serviceKinds = []string{
	"instances: 1|instances: 2",
	"instances: 3|instances: 4|max_failures",
	"instances: 3|instances: 4|batch_size|sla_aware",
	"storage=",
	"overlap",
	"instances: all",
	"instances: all|max_failures",
	"instances: all|canary",
	"instances: all|sla_aware|{count: 1",
}

// demands are changes after which no host, or only some hosts, can take a revision. Their number has no
// common divisor with that of serviceKinds, so that all pairs occur.
var demands = []struct{ constraints, cpu string }{
	{constraints: "constraints: {rack: r9}"},
	{cpu: "cpu=9"},
	{constraints: "constraints: {rack: r1}|constraints: {host: host2}"},
	{constraints: "|constraints: {rack: r0}|constraints: {host: host9}", cpu: "cpu=2.5|cpu=3.9"},
}

// rivals fill the cluster, and have more tasks pending.
const rivals = "dewar job create 0 {instances: 12, service: true} checks=no|" +
	"dewar job create 0 {instances: 12} checks=no restart=no exit=5h status=0|" +
	"dewar job create 0 {instances: all, service: true} cpu=3.5 checks=no"

// generateUnplaceable returns a history in which a healthy service is updated with one of the demands.
func generateUnplaceable(seed uint64) []string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 2)), enabled: map[string]bool{}, jobs: map[string]jobText{}, strict: true, share: 0.15}
	round := seed / unplaceableInterval
	g.theme = strings.Split(serviceKinds[round%uint64(len(serviceKinds))], "|")
	g.hosts = 2 + g.IntN(2)
	j := g.newJob("a")
	g.addf("cluster nodes=1 hosts=%d", g.hosts)
	g.addf("dewar job create a %s", j)
	g.addf("wait 11m") // a younger leader never lowers its count of a job's hosts
	if g.IntN(4) > 0 {
		g.addf("%s", g.choose(rivals))
		g.addf("wait 20s")
	}

	g.strict = false
	demand := demands[round%uint64(len(demands))]
	j.fields = replaceSetting(j.fields, "constraints:", g.choose(demand.constraints))
	j.shape = replaceSetting(j.shape, "cpu=", g.choose(demand.cpu))
	j.behavior = g.newBehavior(4)
	g.jobs["a"] = j
	if g.IntN(4) > 0 {
		g.addLines("a", "dewar job update --wait --timeout 30m NAME JOB;dewar update promote --wait KEY")
		return g.lines
	}
	g.addLines("a", "dewar job update NAME JOB;wait 50s")
	g.addLines("a", g.choose("add-host|kill leader SOON|crash HOST LATER|dewar cluster drain HOST|dewar update pause KEY|dewar update rollback KEY|dewar update abort KEY"))
	g.addf("wait 8m")
	return g.lines
}

// replaceSetting replaces the setting that has a prefix, or adds it. An empty replacement changes nothing.
func replaceSetting(settings []string, prefix, replacement string) []string {
	if replacement == "" {
		return settings
	}
	others := slices.DeleteFunc(settings, func(s string) bool { return strings.HasPrefix(s, prefix) })
	return append(others, replacement)
}

// generateTolerant returns a history in which a healthy service gets a revision that is often broken, with a
// max_failures of up to its number of instances. The update may also scale down, resize or exclude hosts.
func generateTolerant(seed uint64) []string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 3)), enabled: map[string]bool{}, jobs: map[string]jobText{}}
	g.hosts = 1 + g.IntN(3)
	size := 1 + g.IntN(4)
	before := fmt.Sprint("instances: ", size)
	after := fmt.Sprint("instances: ", 1+g.IntN(size))
	if g.IntN(3) == 0 {
		size = g.hosts
		before = "instances: all"
		after = "instances: all" + g.choose("|, constraints: {rack: r1}|, constraints: {host: host1}")
	}
	g.addf("cluster nodes=1 hosts=%d", g.hosts)
	g.addf("dewar job create a {%s, service: true} %s v=1", before, g.choose("cpu=0.9|cpu=0.9|cpu=1.9"))
	g.addf("wait 20s")
	if g.IntN(2) == 0 {
		g.addf("%s", g.choose(rivals))
	}
	g.addf("wait 20s")

	settings := fmt.Sprintf("max_failures: %d, watch: 20s, start_timeout: 1m", g.IntN(size+1))
	settings += g.choose("||, batch_size: 2|, batch_size: 4|, canary: 1, auto_promote: true|, sla_aware: true")
	shape := g.choose("cpu=0.4|cpu=0.9|cpu=0.9|cpu=1.9|cpu=2.9|cpu=9") + g.choose("| restart=no")
	behavior := g.choose("|ready=never|ready=never|ready=90s|exit=2s|exit=15s|exit=50s|exit=3s on=host1|sidecar=1s")
	g.addf("dewar job update --wait --timeout 30m a {%s, service: true, update_config: {%s}} %s v=2 %s", after, settings, shape, behavior)
	return g.lines
}
