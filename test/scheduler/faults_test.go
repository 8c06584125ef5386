package scheduler

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/minimesos/faults"
	"github.com/dewarhq/dewar/test/soak"
)

// Messages between scheduler, master and agents are lost, delayed or duplicated,
// agents are disconnected, and the master is restarted. Afterwards no request is
// forgotten, and every instance gets exactly one live task.
func TestMessageFaults(t *testing.T) {
	want := soak.Promised(t, 12, 300)
	soak.Note(t, "messages lost, late or doubled, agents cut off and the master started anew, while jobs change", want,
		"nothing forgotten, every instance with exactly one living task")
	w := newWorld(t, 3, true)
	p := people{world: w, jobs: map[string]*wanted{}}
	for range want {
		done := p.busy(4)
		time.Sleep(rand.N(100 * time.Millisecond))
		name, heal := w.disturb()
		t.Log(name)
		time.Sleep(rand.N(2 * time.Second))
		<-done
		heal()
		p.content()
	}
}

// disturb disturbs the cluster. heal ends the disturbance.
func (w *world) disturb() (name string, heal func()) {
	w.Helper()
	some := func(at minimesos.Place, does ...faults.Fault) func() {
		return w.Inject(at, faults.Rule{Chance: 0.3, Do: does[rand.N(len(does))], For: 500 * time.Millisecond, Status: 503})
	}
	const late, lost = faults.Delay, faults.Drop
	agent := rand.N(3)
	switch rand.N(9) {
	case 0:
		if err := w.StopMaster(); err != nil {
			w.Fatal(err)
		}
		return "the master is away", func() {
			if err := w.StartMaster(); err != nil {
				w.Fatal(err)
			}
		}
	case 1, 2:
		return w.harmAgent()
	case 3:
		return "calls are hurt", some(minimesos.FromSchedulers(), lost, late, faults.Twice, faults.Answer, faults.NoAnswer)
	case 4:
		return "events are hurt", some(minimesos.ToSchedulers(), late, faults.Twice, faults.Cut)
	case 5:
		return "what executors say is hurt", some(minimesos.FromExecutors(agent), lost, late, faults.Twice, faults.Answer, faults.NoAnswer)
	case 6:
		return "what an agent says is hurt", some(minimesos.ToMaster(agent), lost, late, faults.Twice)
	case 7: // without launches: a lost one is only noticed after five minutes, which package core tests
		kind := []string{"Kill", "Acknowledge", "Ping", "Registered"}[rand.N(4)]
		return "an agent hears no " + kind, w.Inject(minimesos.ToAgent(agent), faults.Rule{Message: kind, Do: lost})
	}
	return "what an agent hears is hurt", some(minimesos.ToAgent(agent), late, faults.Twice)
}

// harmAgent makes an agent unavailable, in one of several ways, until heal is called.
func (w *world) harmAgent() (name string, heal func()) {
	w.Helper()
	agent := rand.N(3)
	start := func() {
		if err := w.StartAgent(agent); err != nil {
			w.Fatal(err)
		}
	}
	switch rand.N(4) {
	case 0:
		return fmt.Sprintf("agent %d is cut off", agent), w.Part(agent)
	case 1:
		return fmt.Sprintf("agent %d is frozen", agent), w.Freeze(agent)
	case 2:
		if err := w.LoseMachine(agent); err != nil {
			w.Fatal(err)
		}
		return fmt.Sprintf("agent %d is lost with all that runs there", agent), start
	}
	if err := w.StopAgent(agent); err != nil {
		w.Fatal(err)
	}
	return fmt.Sprintf("agent %d is killed", agent), start
}
