package cluster

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// unplaceableInterval is how many seeds there are for each one with a history of generateUnplaceable.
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
