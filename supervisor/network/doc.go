// Package network connects the network namespace of a task with "network: private" to the machine's,
// by keeping one pasta(1) running for it. Its input is the task's ports, and a way to find a live run.
// It makes no namespace: dewar-container does, and it lasts while any run does.
//
//	dewar-container               Keeper, in the supervisor
//	  makes or joins a namespace
//	  connects to network.sock ──▶  starts pasta, unless one serves that namespace
//	  starts the command       ◀──  an empty line, or a sentence
//
// pasta belongs to no run, so it gets none of their signals. It outlives a supervisor, and so do the
// task's connections. The file network in the task's directory names it before it is executed; by
// that the next supervisor watches it, or kills it.
package network
