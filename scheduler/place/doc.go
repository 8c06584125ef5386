// Package place holds the current offers, finds placements for tasks, and explains why a task
// cannot be placed. It is deterministic: the time is an argument and random numbers come from a
// seed.
//
//	Add, Rescind     the master made or rescinded an offer
//	AddTask          a task started; siblings count for limits and spreading
//	RemoveTask       a task terminated
//	Find          ─▶ Fit: an agent, its offers and named ports; deducts the resources from the pool
//	OffersByRole      ─▶ the reservations that an agent offers; Find never uses them
//	Allocate         ─▶ Fit: like Find, for what must be added to such a reservation
//	Commit           the offers that Find used were accepted, which consumes them
//	Return        ─▶ offers to decline: held too long, or from agents with imminent maintenance
//	Vacate        ─▶ the fewest tasks to preempt so that another fits
//	Explain       ─▶ Vetoes: why a task fits on none of the agents seen in the last 10 minutes
//
// A round consists of any number of Find calls followed by one Commit. Within a round, all fits
// for the same agent and Mesos role have the same Fit.Offers; accept them in a single ACCEPT
// call that lists all of those offers. Unused resources come back as a new offer.
//
// A task that Find has placed needs no AddTask. Call RemoveTask if it is not launched or when it
// terminates. That does not return its resources to the pool; they come back as an offer.
//
// Agents with the lowest Need.Penalty are preferred, and then agents without scheduled
// maintenance. Agents with GPUs are reserved for jobs that request GPUs or name the host (but
// see Config.ShareGPUs). An agent that has never offered GPUs, because other frameworks use
// them all, is treated as having none. Next, the rack and then the host with the fewest tasks
// of the job are preferred, and finally the agent with the most free resources. With Need.Pack,
// agents that already run tasks are preferred instead.
//
// A search takes roughly logarithmic time in the number of agents. Agents are partitioned into
// classes, within which every constraint other than rack and host gives the same result. Each
// class is partitioned into buckets of up to 64 agents in one rack. Trees over buckets and
// agents lead to those with enough free resources. With many racks, only sixteen random buckets
// are compared, so a task may be placed next to a sibling although another rack has none. If
// any placement exists, however, one is found.
//
// A Gatherer selects the agents on which tasks that fit nowhere wait for smaller ones to exit.
//
// Preemption policy and quotas are the caller's responsibility.
package place
