package scheduler

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/test/mesostest"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/soak"
)

// Messages between scheduler, master and agents are lost, delayed or duplicated,
// agents are disconnected, and the master is restarted. Afterwards no request is
// forgotten, and every instance gets exactly one live task.
func TestMessageFaults(t *testing.T) {
	needs.AnyUser(t)
	mesostest.RequireMinimesos(t)
	want := soak.Promised(t, 12, 300)
	soak.Record(t, "messages lost, late or doubled, agents cut off and the master started anew, while jobs change", want,
		"nothing forgotten, every instance with exactly one living task")
	f := newFixture(t, 3, true)
	p := workload{fixture: f, jobs: map[string]*wanted{}}
	for range want {
		done := p.startChanges(4)
		time.Sleep(rand.N(100 * time.Millisecond))
		name, heal := f.injectFault()
		t.Log(name)
		time.Sleep(rand.N(2 * time.Second))
		<-done
		heal()
		p.waitConverged()
	}
}

// injectFault injects a fault into the cluster. heal clears it.
func (f *fixture) injectFault() (name string, heal func()) {
	f.Helper()
	some := func(at minimesos.InjectionPoint, does ...faults.Fault) func() {
		return f.Minimesos().Inject(at, faults.Rule{Probability: 0.3, Fault: does[rand.N(len(does))], Duration: 500 * time.Millisecond, Status: 503})
	}
	const late, lost = faults.Delay, faults.Drop
	agent := rand.N(3)
	switch rand.N(9) {
	case 0:
		if err := f.StopMaster(); err != nil {
			f.Fatal(err)
		}
		return "the master is away", func() {
			if err := f.StartMaster(); err != nil {
				f.Fatal(err)
			}
		}
	case 1, 2:
		return f.breakAgent()
	case 3:
		return "calls are hurt", some(minimesos.FromSchedulers(), lost, late, faults.Duplicate, faults.Reject, faults.DropResponse)
	case 4:
		return "events are hurt", some(minimesos.ToSchedulers(), late, faults.Duplicate, faults.Disconnect)
	case 5:
		return "what executors say is hurt", some(minimesos.FromExecutors(agent), lost, late, faults.Duplicate, faults.Reject, faults.DropResponse)
	case 6:
		return "what an agent says is hurt", some(minimesos.ToMaster(agent), lost, late, faults.Duplicate)
	case 7: // without launches: a lost one is only noticed after five minutes, which package core tests
		kind := []string{"Kill", "Acknowledge", "Ping", "Registered"}[rand.N(4)]
		return "an agent hears no " + kind, f.Minimesos().Inject(minimesos.ToAgent(agent), faults.Rule{Message: kind, Fault: lost})
	}
	return "what an agent hears is hurt", some(minimesos.ToAgent(agent), late, faults.Duplicate)
}

// breakAgent makes an agent unavailable, in one of several ways, until heal is called.
func (f *fixture) breakAgent() (name string, heal func()) {
	f.Helper()
	agent := rand.N(3)
	start := func() {
		if err := f.StartAgent(agent); err != nil {
			f.Fatal(err)
		}
	}
	switch rand.N(4) {
	case 0:
		return fmt.Sprintf("agent %d is cut off", agent), f.Minimesos().Partition(agent)
	case 1:
		return fmt.Sprintf("agent %d is frozen", agent), f.Minimesos().Freeze(agent)
	case 2:
		if err := f.Minimesos().KillHost(agent); err != nil {
			f.Fatal(err)
		}
		return fmt.Sprintf("agent %d is lost with all that runs there", agent), start
	}
	if err := f.StopAgent(agent); err != nil {
		f.Fatal(err)
	}
	return fmt.Sprintf("agent %d is killed", agent), start
}
