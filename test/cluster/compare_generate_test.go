package cluster

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// This file is also compiled into the last release; see compare_test.go.

// scenarioCount returns the number of scenarios. A few are first deployments, and the others updates.
func scenarioCount() (count int) {
	for _, f := range focuses {
		count += f.scenarios
	}
	return count
}

// beforeUpdate is the time of what precedes the deployment, but follows the start of the old revision.
const beforeUpdate = -40 * time.Second

type scenarioGenerator struct {
	scenario
	rng *rand.Rand
}

func generateScenario(seed int) scenario {
	g := &scenarioGenerator{rng: rand.New(rand.NewPCG(uint64(seed), 1))}
	g.chooseOrdinaryUpdate()
	end := 0
	for _, f := range focuses {
		end += f.scenarios
		if seed < end {
			f.choose(g)
			break
		}
	}
	return g.scenario
}

func anyOf[V any](g *scenarioGenerator, values ...V) V { return values[g.rng.IntN(len(values))] }

func (g *scenarioGenerator) oneIn(n int) bool { return g.rng.IntN(n) == 0 }

func (g *scenarioGenerator) anySeconds(values ...time.Duration) time.Duration {
	return anyOf(g, values...) * time.Second
}

// chooseOrdinaryUpdate chooses an update to a working release, on a cluster with spare capacity.
func (g *scenarioGenerator) chooseOrdinaryUpdate() {
	g.hosts = anyOf(g, 2, 3, 3)
	g.before = &webRevision{
		version:   "v1",
		instances: anyOf(g, "1", "2", "3", "3", "4"),
		cpu:       0.9,
		interval:  anyOf(g, "10s", "10s", "10s", ""),
		restarts:  !g.oneIn(4),
		watch:     anyOf(g, "0", "2s", "20s", "20s"),
		overlap:   g.oneIn(4),
	}
	g.after = *g.before
	g.after.version = "v2"
	g.intended = "v2"
	g.addSetting(anyOf(g, "", "", "", "batch_size: 2", "batch_size: 3", "batch_sizes: [1, 2]"))
	g.command = anyOf(g, "job run --timeout 10m FILE", "job update --wait --timeout 10m FILE")
}

// addCanary makes the update pause after its first instance, until an operator decides.
func (g *scenarioGenerator) addCanary() {
	g.addSetting("canary: 1")
	g.afterCanary = anyOf(g, "job promote", "job promote", "job rollback") + " --wait --timeout 10m " + webKey
}

// addSetting adds a field, unless it is "", to the update_config of the new revision.
func (g *scenarioGenerator) addSetting(setting string) {
	if setting != "" {
		g.after.settings = append(g.after.settings, setting)
	}
}

// addToBoth adds a field, unless it is "", to both revisions of the job.
func (g *scenarioGenerator) addToBoth(field string) {
	if field != "" {
		g.before.fields = append(slices.Clip(g.before.fields), field)
		g.after.fields = append(slices.Clip(g.after.fields), field)
	}
}

// changeBoth makes the same change to both revisions.
func (g *scenarioGenerator) changeBoth(change func(*webRevision)) {
	change(g.before)
	change(&g.after)
}

func (g *scenarioGenerator) setInstances(instances string) {
	g.changeBoth(func(r *webRevision) { r.instances = instances })
}

func (g *scenarioGenerator) addIncident(at time.Duration, action string) {
	g.incidents = append(g.incidents, incident{at: at, action: action})
}

// addKnownHost adds a host with that many CPUs just after the old revision has started.
func (g *scenarioGenerator) addKnownHost(cpus int) {
	g.addIncident(-128*time.Second, "add-host "+strconv.Itoa(cpus))
	g.addIncident(-125*time.Second, "failover") // an idle leader would not notice the host for minutes
}

// breakRelease makes the new revision fail, on every host or on one.
func (g *scenarioGenerator) breakRelease() {
	g.after.behavior = anyOf(g, "ready=never", "ready=90s", "exit=700ms", "exit=5s", "exit=15s", "exit=50s", "hang=8s", "exit=5s on=host1")
}

func (g *scenarioGenerator) sometimesBreakRelease() {
	if g.oneIn(3) {
		g.breakRelease()
	}
}

func (g *scenarioGenerator) chooseTolerance() {
	g.addSetting(anyOf(g, "", "", "", "max_failures: 1", "max_failures: 4", "max_per_instance_failures: 1", "rollback_on_failure: false"))
}

// addFiller adds a job that takes all free capacity, and has more tasks pending.
func (g *scenarioGenerator) addFiller() {
	instances := "instances: " + strconv.Itoa(4*g.hosts+4)
	fields := anyOf(g, "service: true, "+instances, instances)
	g.neighbors = append(g.neighbors, neighbor{at: beforeUpdate, name: "filler", fields: fields, cpu: 0.9})
}

func (g *scenarioGenerator) addCronJob(cpu float64) {
	g.neighbors = append(g.neighbors, neighbor{
		at:       beforeUpdate,
		name:     "cron",
		fields:   "cron_schedule: '* * * * *'",
		cpu:      cpu,
		behavior: "exit=10s status=0",
	})
}

func (g *scenarioGenerator) addBatchJob(at time.Duration, cpu float64, moreFields string) {
	g.neighbors = append(g.neighbors, neighbor{
		at:       at,
		name:     "batch",
		fields:   "instances: 1" + moreFields,
		cpu:      cpu,
		behavior: "exit=20s status=0",
	})
}

func (g *scenarioGenerator) addNewService(at time.Duration, cpu float64, inOtherFramework bool) {
	n := neighbor{at: at, name: "service", fields: "service: true", cpu: cpu, inOtherFramework: inOtherFramework}
	if inOtherFramework {
		n.name = "other-framework"
	}
	g.neighbors = append(g.neighbors, n)
}
