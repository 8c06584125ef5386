package place

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Vetoes explains why a task has no place.
type Vetoes struct {
	Agents  int      `json:"agents"`            // number of agents that have made an offer within the last 10 minutes
	Fit     int      `json:"fit,omitempty"`     // number of these agents on which the task fits right now
	Reasons []Veto   `json:"reasons,omitempty"` // the most frequent first; each agent is counted once
	Nearest *Nearest `json:"nearest,omitempty"` // nil if the task fits somewhere, or if there are no agents
}

// String says the same on one line.
func (v Vetoes) String() string {
	const most = 3 // number of reasons
	switch {
	case v.Agents == 0:
		return "no agent has made an offer within the last 10 minutes"
	case v.Fit > 0:
		return fmt.Sprintf("%d of %d agents have room only now", v.Fit, v.Agents)
	}
	var reasons []string
	for _, r := range v.Reasons[:min(most, len(v.Reasons))] {
		reasons = append(reasons, fmt.Sprintf("%s (%d)", r.Reason, r.Agents))
	}
	return fmt.Sprintf("none of %d agents fits: %s", v.Agents, strings.Join(reasons, ", "))
}

// Veto is a reason and the number of agents that it applies to.
type Veto struct {
	Agents int    `json:"agents"`
	Reason string `json:"reason"` // "not enough CPUs: 4.01 needed"
}

// Nearest is the agent that comes closest to being a place for the task.
type Nearest struct {
	Agent string   `json:"agent"`
	Host  string   `json:"host"`
	Lacks []string `json:"lacks"` // the most important first: "CPUs: 4.01 needed, 2.5 free"
}

// lack is one reason why a room is not suitable.
type lack struct {
	weight float64
	reason string // usually the same text for all rooms with this reason
	detail string // the details for this room; empty if there are none
}

// Weights of reasons. A reason weighs more if it is less likely to go away by itself. The
// weight of a missing resource is the missing fraction, from 0 to 1.
const (
	foreign  = 1e4
	mismatch = 1e3
	crowded  = 100
	withheld = 10
	awaited  = 0.01
)

// Why explains why a task has no place. It examines every agent, so call it only when a
// user asks.
func (b *OfferPool) Why(now time.Time, n Need) Vetoes {
	var v Vetoes
	counts, least := map[string]int{}, 0.0
	for _, a := range b.agents {
		lacks, ok := b.lacks(now, &n, a)
		if !ok {
			continue
		}
		v.Agents++
		if len(lacks) == 0 {
			v.Fit++
			continue
		}
		counts[lacks[0].reason]++
		sum := 0.0
		for _, l := range lacks {
			sum += l.weight
		}
		if v.Nearest == nil || sum < least || sum == least && a.ID < v.Nearest.Agent {
			v.Nearest, least = &Nearest{a.ID, a.Host, details(lacks)}, sum
		}
	}
	if v.Fit > 0 {
		v.Nearest = nil
	}
	for reason, agents := range counts {
		v.Reasons = append(v.Reasons, Veto{agents, reason})
	}
	slices.SortFunc(v.Reasons, func(a, b Veto) int {
		return cmp.Or(b.Agents-a.Agents, strings.Compare(a.Reason, b.Reason))
	})
	return v
}

func details(lacks []lack) []string {
	var all []string
	for _, l := range lacks {
		all = append(all, cmp.Or(l.detail, l.reason))
	}
	return all
}

// lacks returns the reasons against an agent, the most important first, for the room with
// the fewest. ok is false if the agent has made no offer recently.
func (b *OfferPool) lacks(now time.Time, n *Need, a *agent) (least []lack, ok bool) {
	for _, r := range a.rooms {
		if len(r.offers) == 0 && now.Sub(a.seen) >= recent {
			continue
		}
		lacks := append(b.opposed(n, a), b.short(now, n, r)...)
		if !ok || len(lacks) < len(least) {
			least, ok = lacks, true
		}
	}
	slices.SortStableFunc(least, func(a, b lack) int { return cmp.Compare(b.weight, a.weight) })
	return least, ok
}

// opposed returns the reasons that do not depend on free resources.
func (b *OfferPool) opposed(n *Need, a *agent) []lack {
	var all []lack
	if reason, avoid := n.Avoid[a.ID]; avoid {
		all = append(all, lack{weight: withheld, reason: reason})
	}
	if n.excluded(a.attributes) {
		all = append(all, lack{weight: foreign, reason: "dedicated to others"})
	}
	if a.gpus && b.keepsGPUs(n) && !n.namesHost() {
		all = append(all, lack{weight: foreign, reason: "kept for jobs that ask for GPUs"})
	}
	g := b.groups[n.Group]
	for i := range n.Constraints {
		switch c := &n.Constraints[i]; {
		case !c.met(a.attributes):
			all = append(all, lack{weight: mismatch, reason: c.unmet(), detail: c.unmetBy(&a.Agent)})
		case c.Limit > 0 && g != nil && g.most(a.attributes, c.Attribute) >= c.Limit:
			all = append(all, lack{weight: crowded, reason: fmt.Sprintf("limit:%d is reached for its %s", c.Limit, c.Attribute)})
		}
	}
	return all
}

// unmet describes the agents that do not satisfy the constraint.
func (c *Constraint) unmet() string {
	switch {
	case c.Limit > 0:
		return c.Attribute + " is not known"
	case c.Not:
		return c.Attribute + " is " + strings.Join(c.Values, " or ")
	}
	return c.Attribute + " is not " + strings.Join(c.Values, " or ")
}

func (c *Constraint) unmetBy(a *Agent) string {
	if has := a.values(c.Attribute); len(has) > 0 && !c.Not {
		return fmt.Sprintf("%s is %s, not %s", c.Attribute, strings.Join(has, " and "), strings.Join(c.Values, " or "))
	}
	return ""
}

// short returns the resources that are insufficient in a room. For a room without offers
// it uses what was free when the last offer went away.
func (b *OfferPool) short(now time.Time, n *Need, r *capacity) []lack {
	want, has := amountOf(n.Room, len(n.Ports)).plus(b.overhead), r.free
	if len(r.offers) == 0 {
		has = r.last
	}
	var all []lack
	if !r.open(now) {
		all = append(all, lack{weight: mismatch, reason: "maintenance is near"})
	}
	for _, of := range []struct {
		what      string
		want, has int64
		text      func(int64) string
	}{
		{"CPUs", want.cpu, has.cpu, func(n int64) string { return fmt.Sprint(float64(n) / perCPU) }},
		{"memory", want.ram, has.ram, func(n int64) string { return task.Size(n).String() }},
		{"disk", want.disk, has.disk, func(n int64) string { return task.Size(n).String() }},
		{"GPUs", want.gpu, has.gpu, func(n int64) string { return fmt.Sprint(n) }},
		{"ports", want.ports, has.ports, func(n int64) string { return fmt.Sprint(n) }},
	} {
		if of.has < of.want {
			all = append(all, lack{
				weight: float64(of.want-of.has) / float64(of.want),
				reason: fmt.Sprintf("not enough %s: %s needed", of.what, of.text(of.want)),
				detail: fmt.Sprintf("%s: %s needed, %s free", of.what, of.text(of.want), of.text(of.has)),
			})
		}
	}
	if len(all) == 0 && len(r.offers) == 0 {
		all = append(all, lack{weight: awaited, reason: "nothing is offered right now"})
	}
	return all
}
