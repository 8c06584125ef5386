// Package machine is the state machine of a Mesos master. It is pure: Step receives events and
// the current time, and returns the actions to take as data.
//
//	SchedulerCall      a call of the scheduler API       ─▶ Reply, SchedulerEvent, CloseStream
//	OperatorCall       a call of the operator API        ─▶ Reply, OperatorEvent
//	EndpointRequest    a request for /slaves or /roles   ─▶ Reply
//	StreamClosed       a client closed its stream
//	AgentConnected     an agent connected
//	AgentMessage       an agent sent a message           ─▶ Send
//	AgentDisconnected  an agent's connection was closed
//	Tick               the time returned by NextDeadline has come
//
// Its behavior is tested against recordings of Mesos 1.11. The types, order and fields of all
// messages to schedulers are the same. For cases that are not recorded, it follows Mesos'
// documentation of the scheduler API and of the flags.
//
// An operator can subscribe to all changes.
//
// The free resources of an agent are offered as a whole, to one framework in one role: the one
// with the smallest dominant share. Reserved resources are offered only in their role. A declined
// offer is not repeated until the filter expires or the agent has more free resources.
//
// A role's quota limits what its tasks, executors, reservations and outstanding offers have
// together. Agents, in varying order, then offer only the rest of the limit.
//
// The operations of an ACCEPT are validated and applied one by one, so a failure neither undoes
// earlier operations nor stops later ones. Agents store their reservations and persistent
// volumes, and report them when they register.
//
// Not supported: static and refined reservations, shared volumes, SHRINK_VOLUME, quota guarantees,
// weights, oversubscription, resource providers, set resources and authentication. Calls that use
// them are rejected as a real master rejects disallowed calls, or have no API here.
package machine
