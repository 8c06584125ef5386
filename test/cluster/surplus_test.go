package cluster_test

import (
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/test/support/needs"
)

// occupy returns an event that takes CPUs on a host, with the job "filler".
func occupy(host string, cpu float64) func(fixture) {
	return func(f fixture) { f.create("filler", sized("constraints: {host: "+host+"}", cpu, "")) }
}

func TestNarrowedUpdateGivesUpNoHost(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	const narrowed = "instances: all, constraints: {host: host1}"
	all := checked("instances: all", "1", "v1")
	full := occupy("host1", 2.5)
	runReleases(t, []release{
		{name: "too small", hosts: 3, before: all, after: checked(narrowed, "9", "v2"), status: 1, fewest: 3, readyAtEnd: "v1 v1 v1"},
		{name: "full", hosts: 3, before: all, prepare: full, after: checked(narrowed, "2", "v2"),
			status: 1, took: 31 * time.Minute, fewest: 2, readyAtEnd: "v1 v1 v1"},
		{name: "canary", hosts: 3, before: all, prepare: full, after: checked(narrowed+", update_config: {canary: 1}", "2", "v2"),
			status: 1, fewest: 2, readyAtEnd: "v1 v1 v1"},
		{name: "crashes", hosts: 4, before: all, after: checked(narrowed+tolerant, "1", "v2 exit=2s"), status: 1, fewest: 2, readyAtEnd: "v1 v1 v1 v1"},
	})
}

func TestNarrowedUpdateStillSucceeds(t *testing.T) {
	needs.Time(t)
	const notHost4 = "instances: all, constraints: {host: '!host4'}"
	all := checked("instances: all", "1", "v1")
	runReleases(t, []release{
		{name: "new leader", hosts: 4, before: all, prepare: fixture.restartNode,
			after: checked("instances: all, constraints: {rack: r1}, update_config: {start_timeout: 2m}", "1", "v2"), fewest: 1, readyAtEnd: "v2 v2"},
		{name: "host is full for 25 minutes", hosts: 4, before: checked(notHost4, "1", "v1"), prepare: occupy("host4", 3.5),
			after: checked("instances: all, constraints: {host: host4}", "1", "v2"), events: at(25*time.Minute, dewar("job kill www/prod/filler")),
			took: 26 * time.Minute, fewest: 1, readyAtEnd: "v2"},
		{name: "hosts join late", hosts: 2, before: all, after: checked("instances: all, constraints: {host: '!host1,host2'}", "1", "v2"),
			events: map[time.Duration]func(fixture){3 * time.Minute: addHost, 9 * time.Minute: addHost}, fewest: 1, readyAtEnd: "v2 v2"},
		{name: "a large host joins a small one", hosts: 4, before: checked(notHost4, "1", "v1"),
			after:  checked("instances: all, constraints: {host: 'host4,host5'}", "5", "v2"),
			events: at(25*time.Minute, func(f fixture) { f.AddHost(resources.NewCPUs(4).Resource) }), fewest: 1, readyAtEnd: "v2"},
		{name: "dead host", hosts: 4, before: all, prepare: func(f fixture) { f.Host("host2").Crash(); time.Sleep(3 * time.Minute) },
			after: checked("instances: all, constraints: {rack: r1}", "1", "v2"), fewest: 1, readyAtEnd: "v2 v2"},
		{name: "from a count", hosts: 2, before: checked("instances: 4", "1", "v1"), after: checked("instances: all", "1", "v2"), fewest: 1, readyAtEnd: "v2 v2"},
		{name: "from a count, with a canary that runs", command: "job run", before: checked("instances: 2", "1", "v1"),
			after: checked("instances: all, update_config: {canary: 1}", "1", "v2"), status: 6, readyAtEnd: "v2"},
	})
}
