package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

const noHostWarning = "no known host can run this revision"

// sized returns a service without checks that has the given fields and CPUs.
func sized(fields string, cpu float64, behavior string) string {
	return "service: true, " + fields + ", " + taskOf(fmt.Sprint("cpu: ", cpu), "cmdline: serve "+behavior)
}

// ageLeader waits until the leader may lower its count of a job's hosts.
func ageLeader() { time.Sleep(11 * time.Minute) }

// addRival creates a service that takes every CPU that becomes free.
func (f fixture) addRival() {
	f.Dewar("job", "create", f.JobFile("rival", sized("instances: 16", 1, "")))
	time.Sleep(20 * time.Second)
}

func TestUnplaceableUpdateIsRolledBack(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	const typo = ", constraints: {rack: r9}"
	for _, c := range []struct {
		name, instances, fields string
		cpu                     float64
		minReady                int
	}{
		{name: "all", instances: "all", fields: typo, cpu: 1, minReady: 4},
		{name: "all with max_failures", instances: "all", fields: typo + ", update_config: {max_failures: 1}", cpu: 1, minReady: 4},
		{name: "all with a policy", instances: "all", fields: typo + ", sla_policy: {count: 3}, update_config: {sla_aware: true, max_failures: 1}", cpu: 1, minReady: 4},
		{name: "all too large", instances: "all", cpu: 9, minReady: 4},
		{name: "constraint", instances: "4", fields: typo, cpu: 1, minReady: 4},
		{name: "too large with max_failures", instances: "4", fields: ", update_config: {max_failures: 2}", cpu: 9, minReady: 4},
		{name: "too large in batches", instances: "4", fields: ", update_config: {batch_sizes: [1, 2], max_failures: 1}", cpu: 9, minReady: 4},
		{name: "all without capacity", instances: "all", cpu: 3, minReady: 4},
		{name: "no capacity, with max_failures", instances: "4", fields: ", update_config: {max_failures: 2}", cpu: 3, minReady: 4},
		{name: "no capacity, in batches", instances: "4", fields: ", update_config: {batch_sizes: [1, 2], max_failures: 1}", cpu: 3, minReady: 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 4}, func(f fixture) {
				f.create("web", sized("instances: "+c.instances, 1, "v1"))
				ageLeader()
				f.addRival()
				deployment := f.invoke("job run " + f.JobFile("web", sized("instances: "+c.instances+c.fields, c.cpu, "v2")))
				f.keepsReady(c.minReady, 35*time.Minute)
				f.expectResult(deployment, 1, "ROLLED_BACK")
				f.expectVersion(4, "v1")
			})
		})
	}
}

func TestCapacityForRollbackSurvivesFailover(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", sized("instances: 1", 1, "v1"))
		f.addRival()
		f.Dewar("job", "update", f.JobFile("web", checked("instances: 1", "0.1", "v2 ready=never")))
		time.Sleep(8 * time.Minute)
		f.restartNode() // start_timeout starts over
		f.awaitUpdate(web)
		f.expectVersion(1, "v1")
	})
}

func TestCapacityForRollbackIsReleased(t *testing.T) {
	needs.Time(t)
	for _, cause := range []string{"pause", "abort", "preemptor"} {
		t.Run(cause, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.create("filler", sized("tier: preferred", 1, "")) // the rival fits once one instance's capacity is released
				f.create("web", sized("instances: 2", 1.4, "v1"))
				f.Dewar("job", "create", f.JobFile("rival", sized("instances: 1", 1.4, "")))
				f.Dewar("job", "update", f.JobFile("web", checked("instances: 2, update_config: {max_failures: 1}", "0.1", "v2 ready=never")))
				time.Sleep(15 * time.Minute) // one instance has failed, and the other is in flight
				f.expectTasks("rival", 0, "")

				switch cause {
				case "preemptor":
					f.Dewar("job", "update", f.JobFile("rival", sized("tier: preferred", 1.4, "v2")))
				default:
					f.Dewar("update", cause, web)
				}
				time.Sleep(15 * time.Second)
				if len(f.Tasks("www/prod/rival")) != 1 {
					f.Error("the rival has not got the capacity")
				}
			})
		})
	}
}

func TestExcludedHostsAreUpdatedLast(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		first := f.awaitRunning(f.create("web", sized("instances: all", 1, "v1")), 3)[0]
		ageLeader()
		narrowed := fmt.Sprintf("instances: all, constraints: {host: '!%s'}, update_config: {canary: 1}", first.Host.Name)
		f.expect(1, "job run "+f.JobFile("web", sized(narrowed, 1, "v2 exit=2s")), "ROLLED_BACK")
		f.expectVersion(3, "v1")
		if n := f.launchesOn(web, first.Host); n != 1 {
			f.Errorf("the excluded host has had %d tasks, want only its first", n)
		}

		f.expect(6, "job run "+f.JobFile("web", sized(narrowed, 1, "v3")))
		f.expect(0, "job promote --wait "+web)
		f.expectVersion(2, "v3")

		moved := fmt.Sprintf("instances: all, constraints: {host: %s}", first.Host.Name)
		f.expect(0, "job run "+f.JobFile("web", sized(moved, 1, "v4")))
		f.expectVersion(1, "v4")

		deployment := f.invoke("job run " + f.JobFile("web", sized("instances: all, constraints: {host: host4}", 1, "v5")))
		time.Sleep(3 * time.Minute)
		f.AddHost()
		f.expectResult(deployment, 0, noHostWarning)
		f.expectVersion(1, "v5")
	})
}

// expectNoHostWarning checks that a command warns once, with a reason. If that is empty, it must not warn.
func (f fixture) expectNoHostWarning(command, reason string) {
	f.Helper()
	output, status := f.TryDewar(strings.Fields(command)...)
	want := 1
	if reason == "" {
		want = 0
	}
	if status > 1 || strings.Count(output, noHostWarning) != want || !strings.Contains(output, reason) {
		f.Errorf("dewar %s exited with status %d, want %d warnings and %q in:\n%s", command, status, want, reason, output)
	}
}

func TestUnplaceableWarning(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("web", "constraints: {host: host1}, "+cluster.Service("", "ports: {db: 5000}"))
		f.create("db", cluster.Service("", "storage: [{name: data, size: 64MB}]"))
		f.addRival()
		f.restartNode() // the new leader has never seen an empty host
		for _, c := range []struct{ name, job, reason string }{
			{"web", sized("instances: 1", 3.99, ""), ""},
			{"web", sized("instances: 1", 4, ""), "not enough CPUs: 4.01 needed"},
			{"web", sized("instances: all, constraints: {host: host1}", 1, ""), ""},
			{"web", sized("instances: all, constraints: {rack: r9}", 1, ""), "rack is not r9"},
			{"web", "constraints: {host: host1}, " + cluster.Service("v2", "ports: {db: 5000}"), ""},
			{"web", cluster.Service("", "ports: {db: 8080}"), "port 8080"},
			{"db", "constraints: {rack: r9}, " + cluster.Service("", "storage: [{name: data, size: 64MB}]"), ""},
			{"new", strings.Replace(batchOf(""), "ram: 64MB", "ram: 64GB", 1), "not enough memory"},
		} {
			for _, command := range []string{"job diff ", "job run --dry-run "} {
				f.expectNoHostWarning(command+f.JobFile(c.name, c.job), c.reason)
			}
		}

		tooLarge := f.JobFile("web", sized("update_config: {start_timeout: 20s}", 9, ""))
		for _, command := range []string{"job run %s", "job update --wait %s", "job update --wait %s " + web + "/0"} {
			f.expectNoHostWarning(fmt.Sprintf(command, tooLarge), "not enough CPUs")
		}

		f.Host("host2").Crash()
		f.StopMaster()
		f.StartMaster()
		time.Sleep(time.Minute)
		f.expectNoHostWarning("job diff "+tooLarge, "not enough CPUs") // host2 has tasks, but the master does not list it
	})
}

func TestUnplaceableWarningComesFromLeader(t *testing.T) {
	run(t, cluster.Config{Nodes: 3, SlowRaft: true}, func(f fixture) {
		f.create("web", sized("instances: 1", 1, ""))
		for range f.Nodes {
			f.Client.URLs = append(f.Client.URLs[1:], f.Client.URLs[0])
			f.expectNoHostWarning("job diff "+f.JobFile("web", sized("instances: 1", 9, "")), "not enough CPUs")
		}
	})
}
