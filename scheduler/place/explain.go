package place

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// Find only reports that a task does not fit, and skips most agents without looking at them. To
// tell a user why, this file checks every agent again and lists its obstacles. The checks must
// agree with those of search.go, except that they ignore Need.Agent, penalties and Need.Awaited.
// Vetoes then counts each agent under its heaviest obstacle.

// Vetoes explains why a task cannot be placed.
type Vetoes struct {
	Agents  int      `json:"agents"`            // number of agents that have made an offer within the last 10 minutes, and are not lost
	Fit     int      `json:"fit,omitempty"`     // number of these agents on which the task fits right now
	Reasons []Veto   `json:"reasons,omitempty"` // the most frequent first; each agent is counted once
	Nearest *Nearest `json:"nearest,omitempty"` // nil if the task fits somewhere, or if there are no agents

	// Unsuitable has the IDs of the agents with an obstacle of at least weightAvoided, which
	// preemption cannot remove. An agent that is merely too small is not in it.
	Unsuitable map[string]bool `json:"-"`
}

// String returns a one-line summary.
func (v Vetoes) String() string {
	const maxReasons = 3 // number of reasons
	switch {
	case v.Agents == 0:
		return "no agent has made an offer within the last 10 minutes"
	case v.Fit > 0:
		return fmt.Sprintf("%d of %d agents now have capacity", v.Fit, v.Agents)
	}
	var reasons []string
	for _, r := range v.Reasons[:min(maxReasons, len(v.Reasons))] {
		reasons = append(reasons, fmt.Sprintf("%s (%d)", r.Reason, r.Agents))
	}
	return fmt.Sprintf("0 of %d agents fit: %s", v.Agents, strings.Join(reasons, ", "))
}

// Veto is a reason and the number of agents that it applies to.
type Veto struct {
	Agents int    `json:"agents"`
	Reason string `json:"reason"` // "not enough CPUs: 4.01 needed"
	Code   string `json:"code"`   // as in v1.Veto
}

// Nearest is the agent that comes closest to fitting the task.
type Nearest struct {
	Agent string   `json:"agent"`
	Host  string   `json:"host"`
	Lacks []string `json:"lacks"` // the most important first: "CPUs: 4.01 needed, 2.5 free"
}

// obstacle is one reason why a task does not fit on an agent.
type obstacle struct {
	code   string // as in v1.Veto
	weight float64
	reason string // usually the same for all agents with this obstacle
	detail string // agent-specific details; may be empty
}

// Weights of obstacles. A shortage of a resource weighs the missing fraction, from 0 to 1, whatever
// its cause. Preemption can remove only obstacles that weigh less than weightAvoided.
const (
	weightReserved     = 1e4  // dedicated to other jobs, or to tasks with GPUs
	weightMismatch     = 1e3  // a constraint, a port that is not offered, the Mesos role, or imminent maintenance
	weightLimitReached = 100  // a limit, or a fixed port that is in use or reserved
	weightAvoided      = 10   // Need.Avoid
	weightNoOffer      = 0.01 // no current offer, or an earmark
)

const (
	reasonNoOffer  = "no current offer"
	reasonShortage = "not enough %s: %s needed" // the resource and the amount
)

// Explain explains why a task cannot be placed. It examines every agent, so it is too slow to call
// for each pending task.
func (p *OfferPool) Explain(now time.Time, n Need) Vetoes {
	v := Vetoes{Unsuitable: map[string]bool{}}
	counts := map[Veto]int{}
	minWeight := 0.0
	for _, a := range p.agents {
		found, ok := p.obstacles(now, &n, a)
		if !ok { // a full agent makes no offers
			found = p.constraintObstacles(&n, a)
		}
		if slices.ContainsFunc(found, func(o obstacle) bool { return o.weight >= weightAvoided }) {
			v.Unsuitable[a.ID] = true
		}
		if !ok || (n.Lost != nil && n.Lost(a.ID)) {
			continue
		}
		v.Agents++
		if len(found) == 0 {
			v.Fit++
			continue
		}
		counts[Veto{Reason: found[0].reason, Code: found[0].code}]++
		sum := 0.0
		for _, l := range found {
			sum += l.weight
		}
		winsTie := v.Nearest != nil && sum == minWeight && a.ID < v.Nearest.Agent
		if v.Nearest == nil || sum < minWeight || winsTie {
			v.Nearest = &Nearest{a.ID, a.Host, details(found)}
			minWeight = sum
		}
	}
	if v.Fit > 0 {
		v.Nearest = nil
	}
	for veto, agents := range counts {
		veto.Agents = agents
		v.Reasons = append(v.Reasons, veto)
	}
	slices.SortFunc(v.Reasons, func(a, p Veto) int {
		return cmp.Or(p.Agents-a.Agents, strings.Compare(a.Reason, p.Reason))
	})
	return v
}

func details(found []obstacle) []string {
	var result []string
	for _, l := range found {
		result = append(result, cmp.Or(l.detail, l.reason))
	}
	return result
}

// obstacles returns the obstacles of the agent's capacity that has the fewest, most important
// first. ok is false if the agent has made no offer recently, to any role.
func (p *OfferPool) obstacles(now time.Time, n *Need, a *agent) (fewest []obstacle, ok bool) {
	for _, r := range a.capacities {
		if len(r.offers) == 0 && now.Sub(a.lastOffer) >= recentOfferAge {
			continue
		}
		found := append(p.constraintObstacles(n, a), p.resourceObstacles(now, r, n, amountOf(n.Resources, n.numPorts()).plus(p.overhead))...)
		if !ok || len(found) < len(fewest) {
			fewest = found
			ok = true
		}
	}
	slices.SortStableFunc(fewest, func(a, p obstacle) int { return cmp.Compare(p.weight, a.weight) })
	return fewest, ok
}

// FindViolation returns the first of the agents of a job's instances that does not meet its
// constraints, and why. The reason is empty if all do.
func FindViolation(job *task.Job, agents []Agent) (index int, reason string) {
	constraints, _ := Constraints(job) // an invalid one is reported by validation
	p := New(Config{})
	n := Need{Group: job.Name, Role: job.Role, Constraints: constraints}
	for i, a := range agents {
		if found := p.constraintObstacles(&n, p.upsertAgent(a)); len(found) > 0 {
			return i, details(found)[0]
		}
		p.AddTask(n.Group, a, 0)
	}
	return 0, ""
}

// constraintObstacles returns the obstacles that do not depend on free resources.
func (p *OfferPool) constraintObstacles(n *Need, a *agent) []obstacle {
	var result []obstacle
	if reason, avoid := n.Avoid[a.ID]; avoid {
		result = append(result, obstacle{code: v1.VetoExcluded, weight: weightAvoided, reason: reason})
	}
	if n.excluded(a.attributes) {
		result = append(result, obstacle{code: v1.VetoDedicated, weight: weightReserved, reason: "dedicated to other jobs"})
	}
	if a.hasGPUs && p.reservesGPUsFrom(n) && !n.namesHost() {
		result = append(result, obstacle{code: v1.VetoDedicated, weight: weightReserved, reason: "reserved for GPU jobs"})
	}
	g := p.groups[n.Group]
	for i := range n.Constraints {
		switch c := &n.Constraints[i]; {
		case !c.matches(a.attributes):
			result = append(result, obstacle{code: v1.VetoConstraint, weight: weightMismatch, reason: c.mismatchReason(), detail: c.mismatchDetail(&a.Agent)})
		case c.Limit > 0 && g != nil && g.maxTasks(a.attributes, c.Attribute) >= c.Limit:
			result = append(result, obstacle{code: v1.VetoLimit, weight: weightLimitReached, reason: c.limitReason()})
		}
	}
	return result
}

func (c *Constraint) limitReason() string {
	return fmt.Sprintf("limit:%d reached for this %s", c.Limit, c.Attribute)
}

// mismatchReason describes the agents that do not satisfy the constraint.
func (c *Constraint) mismatchReason() string {
	switch {
	case c.Limit > 0:
		return c.Attribute + " is not set"
	case c.Unsatisfiable():
		return "the constraint on " + c.Attribute + " excludes every agent"
	case c.Not:
		return c.Attribute + " is " + strings.Join(c.Values, " or ")
	}
	return c.Attribute + " is not " + strings.Join(c.Values, " or ")
}

func (c *Constraint) mismatchDetail(a *Agent) string {
	if available := a.values(c.Attribute); len(available) > 0 && !c.Not && !c.Unsatisfiable() {
		return fmt.Sprintf("%s is %s, not %s", c.Attribute, strings.Join(available, " and "), strings.Join(c.Values, " or "))
	}
	return ""
}

// resourceObstacles returns the insufficient resources of a capacity. Without offers, it uses
// what was free when the last offer was removed.
func (p *OfferPool) resourceObstacles(now time.Time, c *capacity, n *Need, want amount) []obstacle {
	available := c.free
	if len(c.offers) == 0 {
		available = c.lastFree
		if n.Reserve {
			available = maxAmount(new(available.minus(c.recentStatic())), &amount{})
		}
	} else if n.Reserve {
		available = c.limitToReservable(available)
	}
	result := fixedPortObstacles(n, c)
	if len(result) > 0 {
		want.ports = int64(len(n.Ports))
	}
	if n.Reserve && c.role == defaultRole {
		result = append(result, obstacle{code: v1.VetoDefaultRole, weight: weightMismatch, reason: `offered to the Mesos role "*", for which nothing can be reserved`})
	}
	if !c.isOpen(now) {
		result = append(result, obstacle{code: v1.VetoMaintenance, weight: weightMismatch, reason: "maintenance is scheduled"})
	}
	for _, res := range resourceKinds {
		missing := res.part(want) - res.part(available)
		if missing <= 0 {
			continue
		}
		needed := res.text(res.part(want), math.Ceil)
		lack := obstacle{
			code:   v1.VetoResources,
			weight: float64(missing) / float64(res.part(want)),
			reason: fmt.Sprintf(reasonShortage, res.name, needed),
			detail: fmt.Sprintf("%s: %s needed, %s free", res.name, needed, res.text(res.part(available), math.Floor)),
		}
		if code, clause := c.explainShortage(n, missing, res.part); code != "" {
			lack.code = code
			lack.reason += " (" + clause + ")"
			if !slices.ContainsFunc(result, func(earlier obstacle) bool { return strings.Contains(earlier.detail, clause) }) {
				lack.detail += " (" + clause + ")"
			}
		}
		result = append(result, lack)
	}
	if p.takesEarmarked(available, want, n, c.agent.ID) {
		result = append(result, obstacle{code: v1.VetoResources, weight: weightNoOffer, reason: reasonEarmarked})
	}
	if len(result) == 0 && len(c.offers) == 0 {
		result = append(result, obstacle{code: v1.VetoNoOffer, weight: weightNoOffer, reason: reasonNoOffer})
	}
	return result
}

// resourceKinds describes the fields of an amount.
var resourceKinds = []struct {
	name string
	part func(amount) int64
	text func(n int64, round func(float64) float64) string
}{
	{"CPUs", func(a amount) int64 { return a.cpu }, formatCPUs},
	{"memory", func(a amount) int64 { return a.ram }, formatSize},
	{"disk", func(a amount) int64 { return a.disk }, formatSize},
	{"GPUs", func(a amount) int64 { return a.gpu }, formatCount},
	{"ports", func(a amount) int64 { return a.ports }, formatCount},
}

func formatCount(n int64, _ func(float64) float64) string { return fmt.Sprint(n) }

func formatCPUs(n int64, _ func(float64) float64) string { return fmt.Sprint(float64(n) / milliPerCPU) }

// formatSize formats a size with at most two decimals. Callers round what is needed up and what
// is free down, so that a shortage never shows two equal sizes.
func formatSize(n int64, round func(float64) float64) string {
	unit := task.Size(1)
	for unit < 1<<40 && n >= int64(unit)<<10 {
		unit <<= 10
	}
	suffix := strings.TrimPrefix(unit.String(), "1")
	return fmt.Sprint(round(float64(n)/float64(unit)*100)/100) + suffix
}
