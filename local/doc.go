// Package local runs a complete cluster on the local host, for experiments. Agents can be
// killed or frozen to see how the cluster recovers.
//
//	          ┌─ minimesos: a master and N agents, each simulating a separate host
//	Cluster ──┤
//	   ▲      └─ a scheduler: a separate process at the clients' default address
//	   │
//	   └── Do("kill-agent 2"), from this process, or from another one with localctl.Send
//
// A Watcher reports the status of the jobs whenever it may have changed.
//
// StopTasks stops the tasks gracefully. Close removes all processes and cgroups, and the state
// directory unless Config specified it. If a cluster is killed, the next one cleans up after it
// (cleanup.go).
//
// The package does not display anything or create jobs. Jobs are created as on any other
// cluster.
package local
