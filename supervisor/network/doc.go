// Package network connects the network namespace of a task with "network: private" to the host
// by keeping one pasta(1) process running for it. Its inputs are the task's ports and a way to
// find a live run. It does not create the namespace: dewar-container does, and the namespace
// lasts as long as any run.
//
//	dewar-container               Keeper, in the supervisor
//	  creates or joins a namespace
//	  connects to network.sock ──▶  starts pasta, unless one serves that namespace
//	  starts the command       ◀──  an empty line, or an error message
//
// pasta belongs to no run and receives none of their signals. It survives a supervisor restart,
// and so do the task's connections. Its PID is written to the "network" file in the task
// directory before it is executed, so that the next supervisor can watch or kill it.
//
// pasta requires no root, bridge or firewall rules, so it leaves nothing on the host. It costs one
// more process per task.
package network
