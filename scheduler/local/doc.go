// Package local runs a whole cluster on this machine, for trying things out. Agents can
// be killed or frozen to see how the cluster recovers.
//
//	          ┌─ minimesos: a master and N agents, each like a separate machine
//	Cluster ──┤
//	   ▲      └─ a scheduler: a separate process at the address that clients try first
//	   │
//	   └── Do("kill-agent 2"), from this process, or from another one with control.Ask
//
// Watch reports the status of the jobs whenever it may have changed.
//
// Close leaves nothing behind: no process, no control group, and no directory unless
// Config named it. If a cluster is killed, the next one removes what it has left
// (cleanup.go).
//
// Deliberately absent: any display, and the creation of jobs, which works as on any other
// cluster.
package local
