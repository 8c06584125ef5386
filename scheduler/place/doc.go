// Package place holds the current Mesos offers, finds placements for tasks, and explains why a task
// cannot be placed. The time is an argument, and random numbers come from a seed, so it is
// deterministic, except when Vacate runs out of steps. The caller, package leader, decides which task
// is placed first, which tasks may be preempted, and what quotas allow.
//
//	Add, Rescind    the master made or rescinded an offer
//	AddTask         a task started; it counts for limits and spreading
//	RemoveTask      a task terminated
//	Find         ─▶ Fit: an agent, its offers and named ports; deducts the resources
//	OffersByRole ─▶ the reservations that an agent offers; Find never uses them
//	Allocate     ─▶ Fit: like Find, for resources to be added to such a reservation
//	Commit          the offers that Find used were accepted, which consumes them
//	Return       ─▶ offers to decline: held too long, or maintenance is imminent
//	Vacate       ─▶ the fewest tasks to preempt so that another task fits
//	Explain      ─▶ Vetoes: why a task fits on no agent seen in the last 10 minutes
//
// # Terms
//
//   - The pool holds an offer from Add until the offer is used, rescinded or declined. Meanwhile,
//     no other framework can use its resources.
//   - A Need is the requirements of one task. The overhead is the resources of the task's executor,
//     which the pool adds to every Need, except in Allocate.
//   - A group is the tasks of one job. Tasks of the same group are siblings. An instance is a
//     numbered position in a job, which one task after another fills. It has storage if its tasks
//     use persistent volumes.
//   - A limit is a constraint on the number of siblings per value of an attribute, such as one per
//     host.
//   - An agent is eligible for a Need if the task could run there given enough free resources.
//   - A capacity is the sum of one agent's offers to one Mesos role, not the agent's total size. A
//     task must fit into a single capacity. A Mesos role is unrelated to a job's role (Need.Role).
//   - A reservation is a Mesos dynamic reservation for an instance with storage. It outlasts offers
//     and schedulers.
//   - An earmark is a part of an agent's free resources that the caller has set aside for another
//     task. Mesos knows nothing of it.
//   - A penalty ranks the agents that a task should use only if no better one fits. In contrast,
//     Need.Avoid forbids agents.
//   - An obstacle is one reason why a task does not fit on one agent, and a lack is its
//     description. A veto is a reason with the number of agents whose heaviest obstacle it is.
//   - A round is any number of Find and Allocate calls followed by one Commit. Return and ReturnAll
//     call Commit too.
//
// # Rounds
//
// Within a round, all fits for the same capacity have the same Fit.Offers, provided that no offer
// is added or rescinded meanwhile. Accept them in a single ACCEPT call that lists all of those
// offers. Mesos returns the unused resources as a new offer.
//
// A task that Find has placed needs no AddTask. Call RemoveTask if it is not launched or when it
// terminates. That does not return its resources to the pool; they come back as an offer.
//
// # Preferences
//
// Among the agents on which a task fits, Find prefers, in this order:
//
//  1. the lowest Need.Penalty
//  2. an agent that is not a last resort: it has no scheduled maintenance, and no GPUs unless the
//     task needs some
//  3. the rack, and then the host, with the fewest siblings
//  4. roughly, the most free resources; among hosts that a constraint names, the first listed
//
// With Need.Pack, the first fit in a fixed order replaces the last two, so tasks fill one agent
// before they use the next. Unless Config.ShareGPUs is set, a task without GPUs uses an agent with
// GPUs only if it names the host or the agent. An agent that has never offered GPUs, because other
// frameworks use them all, is treated as having none.
//
// A search takes roughly logarithmic time in the number of agents. With many racks it compares only
// a sample, so a task may be placed next to a sibling although another rack has none. If any
// placement exists, however, Find finds one.
//
// # Files, in reading order
//
//	offer.go, need.go          the inputs: offers, and the requirements of a task
//	offer_pool.go, agent.go    the pool: offers, agents, and counts of siblings
//	amount.go, constraints.go  resource arithmetic; matching of attributes
//	ports.go, fixed_ports.go   port ranges and their allocation
//	tree.go, bucket.go         the index of free resources
//	request.go, search.go      the search through that index
//	find.go                    Find and Commit
//	earmarked.go, gather.go    resources that are set aside, and where to collect them
//	shortlist.go               skipping the agents whose free resources are earmarked
//	reservation.go             offers with reservations
//	vacate.go                  the choice of victims for a preemption
//	explain.go, unusable.go    why a task does not fit
//	hosts.go, free.go          queries that scan all agents
//	inventory.go, room*.go     whether a task would fit after others have exited
package place
