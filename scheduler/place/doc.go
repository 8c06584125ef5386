// Package place holds the current offers, finds places for tasks, and explains why a task
// has none. It is pure: the time is an argument, and random numbers come from a seed.
//
//	Add, Rescind     the master has made an offer, or has taken it back
//	Placed, Gone     a task of a job has begun or ended; siblings count for limits and spreading
//	Find          ─▶ Fit: an agent, its offers, ports by name; takes the resources out of the pool
//	Spend            the offers that Find took from were accepted, which uses them up
//	Return        ─▶ offers to decline: held for too long, or of agents with near maintenance
//	Vacate        ─▶ the fewest tasks whose ends would make room for another one
//	Why           ─▶ Vetoes: why a task has no place on the agents of the last 10 minutes
//
// A round consists of any number of Find calls and one Spend. All fits of a round that
// are on one agent, in offers to one Mesos role, have the same Fit.Offers. Accept them in
// one ACCEPT call with all of these offers, which Mesos allows. The rest comes back as a
// new offer.
//
// A task that Find has placed counts as Placed. If it is not launched after all, or ends,
// call Gone. That does not return the resources to the pool; they come back as an offer.
//
// Of all possible places for a task, agents without announced maintenance come first.
// Agents with GPUs are only for jobs that ask for GPUs or name the host (but see
// Config.ShareGPUs). An agent that has never offered any, because other frameworks use
// them all, counts as one without. Then the rack, and then the host, with the fewest
// tasks of the job is preferred, and then the agent with the most free resources. With
// Need.Pack, agents that already run tasks are preferred instead.
//
// A search takes about logarithmic time in the number of agents. Agents are divided into
// classes: any constraint, except on racks and hosts, gives the same result for all
// agents of a class. Each class is divided into buckets of up to 64 agents of one rack.
// Trees over buckets and agents lead to those with enough free resources. If there are
// many racks, only sixteen random buckets are compared, so a task may be placed beside a
// sibling although another rack has none. But if there is any place at all, it is found.
//
// Deliberately absent: which tasks may be ended for others, quotas.
package place
