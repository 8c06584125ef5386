package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
)

// decide carries out a Decision as the scheduler's loop does, and writes it to the
// transcript.
func (g *stage) decide() {
	d := g.l.Decide(g.now)
	for _, e := range d.Maintain {
		if e.Activated != nil {
			fmt.Fprintf(&g.out, "activate %s\n", e.Activated.Hosts[0])
		}
		g.apply(e)
	}
	var outcomes []Outcome
	for _, e := range d.Events {
		outcomes = append(outcomes, g.apply(e))
	}
	if d.Revive {
		g.out.WriteString("revive\n")
	}
	for _, l := range d.Launches {
		l = l.Granted(outcomes)
		var tasks []string
		for _, t := range l.Tasks {
			tasks = append(tasks, fmt.Sprintf("#%d", t.Task.Number))
		}
		fmt.Fprintf(&g.out, "launch %s on %s with %s\n", strings.Join(tasks, " "), l.Agent, strings.Join(l.Offers, " "))
	}
	if d.Suppress {
		g.out.WriteString("suppress\n")
	}
	for _, r := range d.Declines {
		fmt.Fprintf(&g.out, "decline %s for %s\n", r.Offer, r.Filter)
	}
	for _, k := range d.Kills {
		fmt.Fprintf(&g.out, "kill %s on %s\n", g.named(k.Task), k.Agent)
	}
	for _, q := range d.Questions {
		fmt.Fprintf(&g.out, "ask %s whether #%d may be ended\n", q.Config.Job.SLA.Coordinator, q.Task.Number)
		g.questions = append(g.questions, q)
	}
	if r := d.Reconcile; r != nil {
		fmt.Fprintf(&g.out, "reconcile %d tasks%s\n", len(r.Tasks), cond(r.All, ", and all others", ""))
	}
	if soon := d.Wake.Sub(g.now); !d.Wake.IsZero() && soon < 2*time.Minute { // later times are random
		fmt.Fprintf(&g.out, "wake in %s\n", soon.Round(time.Second))
	}
}

func offerOf(id string, words []string) place.Offer {
	o := place.Offer{ID: id, Agent: place.Agent{ID: words[0], Host: "host-" + words[0]}, Ports: []place.Range{{First: 31000, Last: 31009}}}
	o.CPU, o.RAM, o.Disk = float64(number(words[1])), 8<<30, 100<<30
	if len(words) > 2 {
		o.Agent.Attributes = map[string][]string{"rack": slices.Clone(words[2:])}
	}
	return o
}
