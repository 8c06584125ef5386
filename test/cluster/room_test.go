package cluster_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

const shortTimeout = "update_config: {watch: 5s, start_timeout: 1m}"

// createService returns an event that creates a service without checks.
func createService(name, fields string, cpu float64) func(fixture) {
	return func(f fixture) { f.create(name, sized(fields, cpu, "")) }
}

func setQuota(cpus float64) func(fixture) {
	return func(f fixture) { f.SetQuota("dewar", map[string]float64{"cpus": cpus}) }
}

// whyContains returns the event that checks the explanation of a held instance.
func whyContains(texts ...string) timeline {
	return at(30*time.Second, func(f fixture) { f.expect(0, "job why "+web, append(texts, "the old task keeps running")...) })
}

func denyInventory(f fixture) {
	f.Mesos.Calls.Add(faults.Rule{Fault: faults.Reject, Message: "/slaves", Status: http.StatusForbidden})
}

func TestUpdateWithoutRoomStopsNothing(t *testing.T) {
	needs.Smoke(t)
	small, large := checked(shortTimeout, "1", "v1"), checked(shortTimeout, "3", "v2")
	withPort := func(job string) string { return strings.Replace(job, "task: {", "task: {ports: {db: 5000}, ", 1) }
	otherFramework := func(f fixture) {
		f.expect(0, "job create --wait --scheduler "+f.AddFramework("other").URL+" "+f.JobFile("big", sized("instances: 1", 2, "")))
	}
	held := func(name string, hosts int, prepare func(fixture), after, missing string) release {
		return release{name: name, hosts: hosts, before: small, after: after, prepare: prepare, events: whyContains(missing),
			status: 1, output: missing, took: time.Minute, fewest: 1, readyAtEnd: "v1"}
	}
	runReleases(t, []release{
		held("another service", 1, createService("other", "instances: 1", 2), large, "not enough CPUs: 3.01 needed"),
		held("another framework", 1, otherFramework, large, "not enough CPUs: 3.01 needed"),
		held("quota", 2, setQuota(2.5), large, "3.01 needed within the Mesos quota of role dewar"),
		held("fixed port", 1, func(f fixture) { f.create("other", withPort(small)) }, withPort(checked(shortTimeout, "1", "v2")), "port 5000 is in use"),
		held("no permission", 1, denyInventory, large, "requires permission to read the master's /slaves and /roles"),
		{name: "limit", before: checked("instances: 2", "1", "v1"), events: whyContains("limit:1 reached for this host"),
			after: checked("instances: 2, constraints: {host: 'limit:1'}, "+shortTimeout, "1", "v2"), status: 1, fewest: 2, readyAtEnd: "v1 v1"},
	})
}

func TestUpdateCountsWhatItFrees(t *testing.T) {
	small, large := checked(shortTimeout, "1", "v1"), checked(shortTimeout, "3", "v2")
	fillFirstHost := inSequence(createService("other", "instances: 1", 2), addHost)
	runReleases(t, []release{
		{name: "the same size requires no permission", before: small, after: checked(shortTimeout, "1", "v2"), prepare: denyInventory, readyAtEnd: "v2"},
		{name: "quota on another host", before: small, after: large, prepare: inSequence(fillFirstHost, setQuota(5.02)), readyAtEnd: "v2"},
		{name: "fewer and larger at the quota", hosts: 2, before: checked("instances: 3", "1", "v1"),
			after: checked("instances: 1, update_config: {batch_size: 3}", "3", "v2"), prepare: inSequence(setQuota(3.03), fixture.restartNode), readyAtEnd: "v2"},
	})
}

// addReservedHost adds a host with 8 further CPUs, which an operator has reserved for the scheduler's role.
func addReservedHost(f fixture) {
	cpus := resources.NewCPUs(8).Resource
	cpus.Role = new("dewar")
	cpus.Reservation = &mesos.Resource_ReservationInfo{}
	f.AddHost(cpus)
}

// The role's reservation exceeds its quota, so it can use nothing else.
func TestUpdateWithinReservationBeyondQuota(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		setQuota(2)(f)
		addReservedHost(f)
		f.create("web", checked(shortTimeout, "3", "v1"))
		f.expect(0, "job update --wait "+f.JobFile("web", checked(shortTimeout, "7", "v2")))

		f.Dewar("job", "update", f.JobFile("web", checked(shortTimeout, "9", "v3")))
		f.keepsReady(1, 30*time.Second)
		f.expect(0, "job why "+web, "9.01 needed within the Mesos quota", "the old task keeps running")
	})
}

func TestFixOfOutageRequiresNoInventory(t *testing.T) {
	larger := checked(shortTimeout, "2", "v2")
	runReleases(t, []release{
		{name: "crash loop", before: checked(shortTimeout, "1", "v1 exit=1s"), after: larger, prepare: denyInventory, readyAtEnd: "v2"},
		{name: "never ready", before: checked(shortTimeout, "1", "v1 ready=never"), after: larger, prepare: denyInventory, readyAtEnd: "v2"},
	})
}

// Two services run on full hosts, and a third host has room for one of their larger tasks.
func TestTwoUpdatesDoNotCountTheSameRoom(t *testing.T) {
	run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
		const slow = "shutdown_delay: 10s"
		f.create("fill", sized("instances: all, constraints: {host: 'host1,host2'}", 2.9, ""))
		f.create("web", checked(slow, "1", "v1"))
		f.create("api", checked(slow, "1", "v1"))
		f.AddHost()
		f.create("third", sized("constraints: {host: host3}", 1, ""))
		f.Dewar("job", "update", f.JobFile("api", checked(slow, "2", "v2")))
		f.Dewar("job", "update", f.JobFile("web", checked(slow, "2", "v2")))
		f.keepsReady(1, time.Minute)
		apiServes("v2")(f)
		f.expect(0, "job why "+web, "not enough CPUs", "the old task keeps running")
	})
}

// An instance that was pending before the update finds no host, so it must not keep the others from growing.
func TestPendingInstanceDoesNotHoldSiblings(t *testing.T) {
	for _, c := range []struct {
		name, fields string
		cpu          float64
		pending      int
	}{
		{name: "limit", fields: onePerHost + shortTimeout, cpu: 1, pending: 0},
		{name: "full hosts", fields: "update_config: {batch_size: 2, watch: 5s, start_timeout: 1m}", cpu: 2.5, pending: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 3}, func(f fixture) {
				f.create("web", sized("instances: 3, "+c.fields, c.cpu, "v1"))
				f.Dewar("cluster", "drain", "--wait", f.awaitRunning(web, 3)[c.pending].Host.Name)
				f.updateEndsAs("ROLLED_FORWARD", 1, sized("instances: 3, "+c.fields, c.cpu+0.5, "v2"))
				f.expectVersion(2, "v2")
			})
		})
	}
}

// The only host that is left is large enough for the pending instance, but is in use, or lacks its volume.
func TestPendingInstanceDoesNotHoldOtherUpdate(t *testing.T) {
	for name, storage := range map[string]string{"no volume": "", "volume": "storage: [{name: data, size: 64MB}], "} {
		t.Run(name, func(t *testing.T) {
			big := func(cpu float64) string {
				return strings.Replace(sized("instances: 1", cpu, ""), "task: {", "task: {"+storage, 1)
			}
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.create("web", sized("instances: 1", 1, "v1"))
				f.AddHost()
				f.create("big", big(3.2))
				f.Host("host2").Crash()
				time.Sleep(5 * time.Minute)
				f.Dewar("job", "update", f.JobFile("big", big(3.5)))
				f.updateEndsAs("ROLLED_FORWARD", 0, sized(shortTimeout, 2, "v2"))
				f.expectVersion(1, "v2")
			})
		})
	}
}

// Batch tasks take all capacity that becomes free, and never exit together.
func TestBacklogDoesNotStarveHeldUpdate(t *testing.T) {
	needs.Time(t)
	backlog := func(f fixture) {
		for i := range 3 {
			job := "instances: 30, " + taskOf("cpu: 0.9", fmt.Sprintf("cmdline: work status=0 exit=%ds", 31+6*i))
			f.Dewar("job", "create", f.JobFile(fmt.Sprint("batch", i), job))
			time.Sleep(7 * time.Second)
		}
	}
	small, large := checked("instances: 1", "1", "v1"), checked("update_config: {watch: 5s, start_timeout: 2m}", "3", "v2")
	runReleases(t, []release{
		{name: "host", before: small, after: large, prepare: backlog, readyAtEnd: "v2"},
		{name: "quota", hosts: 3, before: small, after: large, prepare: inSequence(setQuota(4), backlog), readyAtEnd: "v2"},
	})
}

// The master shows when there is room, so a held update has no use for offers that other frameworks may need.
func TestHeldUpdateLeavesOffers(t *testing.T) {
	run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
		f.create("other", sized("instances: all", 2, ""))
		f.create("web", checked("instances: 1", "1", "v1"))
		f.Dewar("job", "update", f.JobFile("web", checked("instances: 1", "3", "v2")))
		const samples = 500
		withOffers := 0
		for range samples {
			time.Sleep(time.Second)
			if len(must(f.Client.ListOffers(f.Context()))) > 0 {
				withOffers++
			}
		}
		f.expect(0, "job why "+web, "the old task keeps running")
		if withOffers > samples/10 {
			f.Errorf("the scheduler had offers for %d of %d seconds, want at most a tenth", withOffers, samples)
		}
	})
}

func TestDrainWaitFindsHostWithoutOffers(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		other := f.AddFramework("other").URL
		f.expect(0, "job create --wait --scheduler "+other+" "+f.JobFile("big", sizedService("instances: 1", "cpu: 3.99, ram: 4064MB, disk: 64MB", "")))
		f.restartNode()
		time.Sleep(time.Minute)
		if agents := must(f.Client.ListAgents(f.Context())); len(agents) != 0 {
			f.Fatalf("the scheduler already knows %+v", agents)
		}
		f.expect(0, "cluster drain --wait host1", "drained")
	})
}
