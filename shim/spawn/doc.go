// Package spawn starts a command as a protocol.Spec describes it. The shim starts runs with a
// Plan. Exec health checks and "dewar exec" use Fork, which works the same way.
//
// # Between fork and exec
//
// The child's work is data: a list of system calls with their arguments, built by the parent
// (Plan) and executed by a few dozen assembly instructions (fork_*.s). The child runs no
// helper binary and no Go code. It is therefore fast, has few private pages, and works under
// a limit of one process or half a megabyte, where a Go program cannot even start.
//
// After a fork in a program with several threads, the child has one thread, and the locks
// that other threads held stay locked in its memory forever. So the child must not
// allocate, grow its stack (which calls the scheduler), execute a write barrier, run a
// signal handler of the runtime's, or call anything that might do so. The assembly
// satisfies that: it needs only 8 bytes of its stack frame, does not use g, and takes no
// lock. The scheduler cannot preempt it, because its signals go to the threads of the
// parent. All signals are blocked from before the fork (as in package syscall) until each
// has its default action; otherwise a Go handler could run. Synchronous signals kill a
// process that blocks them. What the list points to is in the parent's heap or in a
// mapping, of which the child has a copy. It stays valid until the fork has returned.
//
// The child's memory is copy-on-write rather than shared (CLONE_VM), although sharing would
// be faster: processes that share memory also share oom_score_adj, and a waiting child may
// be stopped for a long time. Until its second system call the child holds copies of all the
// shim's descriptors, so a descriptor that must not stay open, such as the supervisor
// connection, is shut down as well as closed.
//
// # Costs
//
//   - Each fork copies the shim's page tables, which takes 0.1 ms.
//   - With vm.overcommit_memory=2, each fork briefly needs about 40 MB, or fails with ENOMEM.
package spawn
