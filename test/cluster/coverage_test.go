package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// updateWhileHostJoins updates web, which runs on every host. host2 joins while the old task is stopping, and
// has more room than host1, so it gets the replacement.
func (f fixture) updateWhileHostJoins(revision string) {
	f.Dewar("job", "update", f.JobFile("web", revision))
	time.Sleep(3 * time.Second)
	f.AddHost()
}

// fillAround creates web on every host, and a rival that takes all other capacity and has tasks pending.
func (f fixture) fillAround(rivalCPUs float64) {
	f.create("web", checked("instances: all", "1", "v1 stop=8s"))
	f.create("small", sized("instances: 1", 0.2, ""))
	f.Dewar("job", "create", f.JobFile("rival", sized("instances: 16", rivalCPUs, "")))
	time.Sleep(time.Minute)
}

func TestEveryHostJobKeepsVacatedHost(t *testing.T) {
	needs.Time(t)
	pause := inSequence(dewar("update pause "+web), waitFor(20*time.Minute), dewar("update resume "+web))
	for name, c := range map[string]struct {
		settings string
		event    func(fixture) // 20 seconds after the host has joined
		want     string
	}{
		"update":     {event: waitFor(0), want: "v2"},
		"no watch":   {settings: "watch: 0", event: waitFor(0), want: "v2"},
		"failover":   {event: fixture.restartNode, want: "v2"},
		"long pause": {event: pause, want: "v2"},
		"rollback":   {event: dewar("job rollback " + web), want: "v1"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.fillAround(0.9)
				f.updateWhileHostJoins(checked("instances: all, update_config: {"+c.settings+"}", "1", "v2"))
				time.Sleep(20 * time.Second)
				c.event(f)
				time.Sleep(3 * time.Minute)
				f.expectVersion(2, c.want)
			})
		})
	}
}

// Nothing is kept on a host that the new revision excludes.
func TestEveryHostJobReleasesExcludedHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.fillAround(0.9)
		f.updateWhileHostJoins(checked("instances: all"+onlyHost2, "1", "v2"))
		f.awaitUpdate(web)
		time.Sleep(10 * time.Second)
		if n := f.countOn("www/prod/rival", "host1"); n != 4 {
			f.Errorf("the rival has %d tasks on host1, want 4", n)
		}
	})
}

// The new revision is smaller, and another job's update needs the difference on the vacated host.
func TestEveryHostJobKeepsOnlyWhatItNeeds(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		const neighbor = "constraints: {host: host1}, update_config: {start_timeout: 1m}"
		f.create("web", checked("instances: all", "2", "v1 stop=8s"))
		f.create("neighbor", sized(neighbor, 1, ""))
		f.updateWhileHostJoins(checked("instances: all", "0.5", "v2"))
		time.Sleep(10 * time.Second)
		f.Dewar("update", "pause", web)
		time.Sleep(time.Minute)
		f.Dewar("job", "update", "--wait", f.JobFile("neighbor", sized(neighbor, 3, "")))

		f.Dewar("update", "resume", web)
		time.Sleep(time.Minute)
		f.expectVersion(2, "v2")
	})
}

// These revisions would fail on the old host, but succeed on the one that joins.
func TestEveryHostUpdateMayUseNewHost(t *testing.T) {
	needs.Time(t)
	for name, revision := range map[string]string{
		"crashes on the old host":  restartless("instances: all", "1", "v2 exit=2s on=host1"),
		"too large for it, in 8 s": checked("instances: all, update_config: {start_timeout: 8s}", "3", "v2"),
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.create("web", checked("instances: all", "1", "v1 stop=8s"))
				f.create("neighbor", sized("instances: 1", 2, ""))
				f.updateWhileHostJoins(revision)
				if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" {
					f.Errorf("the update is %s, want ROLLED_FORWARD", u.Status)
				}
			})
		})
	}
}

// The new master offers the host before anyone knows that its task has died.
func TestEveryHostJobKeepsHostAfterCrash(t *testing.T) {
	needs.Time(t)
	for _, outage := range []time.Duration{30 * time.Second, 2 * time.Minute, 5 * time.Minute} {
		t.Run(outage.String(), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
				f.fillAround(1.3)
				f.Host("host2").Crash()
				f.StartMaster()
				time.Sleep(outage)
				f.Host("host2").Recover()
				time.Sleep(3 * time.Minute)
				f.expectVersion(2, "v1")
			})
		})
	}
}
