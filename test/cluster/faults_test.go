package cluster_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// workload makes random requests, and records which instances should run.
type workload struct {
	fixture
	rng    soak.Rand
	wanted map[string][]bool // by job and instance
}

func (f fixture) newWorkload(rng soak.Rand) *workload {
	w := &workload{fixture: f, rng: rng, wanted: map[string][]bool{}}
	for i := range 3 {
		w.wanted[f.create(fmt.Sprint("job", i), serviceOf(2, "cmdline: serve"))] = []bool{true, true}
	}
	return w
}

func (w *workload) change() {
	job := slices.Sorted(maps.Keys(w.wanted))[w.rng.IntN(len(w.wanted))]
	wanted := w.wanted[job]
	instance := w.rng.IntN(len(wanted))
	switch w.rng.IntN(3) {
	case 0:
		size := 1 + w.rng.IntN(4)
		must(w.Client.ForceScaleJob(w.Context(), job, size))
		w.wanted[job] = append(wanted, true, true, true)[:size]
	case 1:
		must(w.Client.KillJob(w.Context(), job, v1.Kill{Instances: []int{instance}}))
		wanted[instance] = false
	case 2:
		must(w.Client.RestartJob(w.Context(), job, v1.Restart{Instances: []int{instance}}))
		wanted[instance] = true
	}
}

// changeFor makes four requests within about d.
func (w *workload) changeFor(d time.Duration) {
	for range 4 {
		w.change()
		time.Sleep(w.rng.Duration(d / 2))
	}
}

// awaitConvergence waits until each wanted instance has one task, and no other task is alive.
func (w *workload) awaitConvergence() {
	w.Helper()
	w.Until(fmt.Sprint("the instances ", w.wanted), func() bool {
		for job, wanted := range w.wanted {
			if !w.runsExactly(job, slices.DeleteFunc(upTo(len(wanted)), func(i int) bool { return !wanted[i] })) {
				return false
			}
		}
		return true
	})
}

// injectFault breaks the master, a host, or the messages on one path, until heal is called.
func (w *workload) injectFault() (heal func()) {
	some := func(rules *faults.Rules, kinds ...faults.Fault) func() {
		rules.Seed(w.rng.Uint64())
		return rules.Add(faults.Rule{Probability: 0.3, Fault: kinds[w.rng.IntN(len(kinds))], Duration: 2 * time.Second, Status: 503})
	}
	host := w.Hosts[w.rng.IntN(len(w.Hosts))]
	switch w.rng.IntN(7) {
	case 0:
		w.StopMaster()
		return w.StartMaster
	case 1:
		host.Partition()
		return host.Recover
	case 2:
		host.Crash()
		return host.Recover
	case 3:
		return some(&w.Mesos.Calls, faults.Drop, faults.Delay, faults.Duplicate, faults.Reject, faults.DropResponse)
	case 4:
		return some(&w.Mesos.Events, faults.Delay, faults.Duplicate, faults.Disconnect)
	case 5:
		return some(&host.ToMaster, faults.Drop, faults.Delay, faults.Duplicate)
	}
	return some(&host.ToAgent, faults.Drop, faults.Delay, faults.Duplicate)
}

// Whatever happens to messages, no request is forgotten, and every instance gets exactly one task.
func TestMessageFaults(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 20, 300)
	soak.Record(t, "messages lost, late or duplicated, hosts lost and the master restarted, while jobs change", times, "nothing forgotten, every instance with exactly one task")
	rng := soak.NewRand(t)
	run(t, cluster.Config{}, func(f fixture) {
		w := f.newWorkload(rng)
		for range times {
			heal := w.injectFault()
			w.changeFor([]time.Duration{time.Second, 2 * time.Minute}[rng.IntN(2)])
			heal()
			w.awaitConvergence()
		}
	})
}

// The leader is partitioned, alternately from the other nodes only and from everything. Another node
// takes over in time, and the old leader confirms no change.
func TestLeaderIsCutOff(t *testing.T) {
	needs.Time(t)
	const maxFailover = 10 * time.Second
	times := soak.Promised(t, 4, 100)
	soak.Record(t, "the leader of three schedulers partitioned from the others or from everything, while jobs change", times, "another led within 10 s; nothing forgotten, every instance with exactly one task")
	rng := soak.NewRand(t)
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		w := f.newWorkload(rng)
		for i := range times {
			old := f.Leader()
			others := slices.DeleteFunc(slices.Clone(f.Nodes), func(n *cluster.Node) bool { return n == old })
			peers := []string{others[0].Name, others[1].Name, "master", "client"}[:2+2*(i%2)]
			w.change()
			var heals []func()
			for _, peer := range peers {
				heals = append(heals, f.Net.Partition(old.Name, peer))
			}
			if len(peers) == 2 {
				direct := client.Client{URLs: []string{old.URL}, Dial: f.Client.Dial, RetryTimeout: time.Nanosecond}
				if _, err := direct.RemoveJob(f.Context(), "www/prod/job0", ""); err == nil {
					f.Fatal("a partitioned node confirmed a change")
				}
			}
			time.Sleep(maxFailover)
			f.Client = &client.Client{URLs: []string{others[0].URL, others[1].URL}, Dial: f.Client.Dial}
			if status := must(f.Client.ClusterStatus(f.Context())); status.URL == old.URL || status.Mesos != v1.Connected {
				f.Fatalf("%v after the partition of %s: %+v", maxFailover, old.Name, status)
			}
			w.changeFor(5 * time.Second)
			w.awaitConvergence()
			for _, heal := range heals {
				heal()
			}
			time.Sleep(maxFailover)
			w.awaitConvergence()
		}
	})
}
