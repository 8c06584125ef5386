// Package claim keeps two tasks on a host from using one volume. That Mesos offers a volume does
// not prove that it is free: a task can outlive its agent's ID, its framework, and its own shim
// and supervisor.
//
// A claim is two files next to the volume's directory:
//
//	.NAME.lock    locked by the holder's supervisor
//	.NAME.claim   the record of the holder, which outlives its supervisors
//
// If that file system is full, the record is in a runtime directory instead.
//
// A task starts processes only while its supervisor has the lock and the record names it. The
// record is replaced only under the lock, and only when its holder has no processes and cannot
// start any:
//
//	the holder                               what the next task does
//	has finished, or is of an earlier boot   takes the claim
//	has finished, but a writer may remain    waits for it, and signals nothing
//	has a shim or a supervisor               asks it to stop, and waits
//	has neither, but has cgroups             signals them, and kills them after stop_timeout
//	has neither, and has no cgroups          waits for its processes, and signals nothing
//
// Of two supervised tasks, the one whose shim started later keeps the volume, because Mesos has
// forgotten the other. So a forgotten task that is upgraded, or that is still waiting itself, never
// stops its successor.
//
// A supervisor of release ae750d33 makes no claim. Its successor does, for the running task.
//
// # Orphaned tasks
//
// An OrphanedTask is stopped in the same way, whether or not it has storage. So that it can be
// found cheaply, each Mesos task with cgroups has a Registration in the runtime directory. A task of
// "dewar run" has none, because it can be resumed.
//
// # Other users of a volume
//
// Apart from the previous task's processes, only a possible writer delays a task, so that a backup
// cannot keep a database down.
package claim
