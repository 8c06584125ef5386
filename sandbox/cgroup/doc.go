// Package cgroup manages cgroups on v1, v2 and hybrid hosts: it creates, limits, measures,
// watches, freezes, kills and removes them.
//
// Its inputs are the host as /proc/self describes it, a name for the task, and limits in cores
// and bytes. The kernel holds all state: a caller stores only the Location, and everything else is
// read back from there.
//
//	<own cgroup>/dewar-<hash>/     one in each hierarchy that is used; has the task's Weights
//	  ctl/                         the supervisor and the shim
//	  task/                        the task's limits
//	    p-<name>/                  one leaf per process
//	  checks/                      exec checks, outside the task's limits
//	    p-<name>/                  one leaf per check
//	  stopping/                    empty; see Tree.MarkStopping
//
// What each hierarchy is used for:
//
//	         limits and usage     containment, kill, freeze    entering
//	v2       unified              unified                      cloned into
//	hybrid   v1 (or unified,      unified                      cloned into, and
//	         where it has the                                  the exec step joins v1
//	         controller)
//	v1       v1                   freezer (or any)             the exec step joins
//
// For each run of a process, call Create, Limit and Entry, start the process, and finally Kill
// the cgroup; call Create again before the next run. When the task ends, call Tree.MoveOutOfCtl,
// if the kernel allows it, and Tree.Remove. A process in ctl/ below a delegated v2 cgroup
// cannot move back out; that cgroup is removed with its systemd scope, or by a later program.
//
// # Why not the managers of containerd/cgroups
//
// Only the library's root package is used, to parse /proc/PID/cgroup. The behavior of its packages
// cgroup1 and cgroup2 (v3.1.3) does not fit:
//
//	cgroups.Mode                 checks only /sys/fs/cgroup; any mount point counts here
//	cgroup2.NewManager           enables all controllers in one write, which fails if
//	                             one is missing; keeps only the last of several errors
//	cgroup2.Manager.Update       errors omit the value; lowers memory.max below the
//	                             usage, which triggers an OOM kill
//	cgroup2.Manager.Kill         does not wait until the cgroup is empty; the fallback for
//	                             kernels before 5.14 logs errors and drops them
//	cgroup2.Manager.Freeze       retries every millisecond, forever
//	cgroup2.Manager.Delete       retries five times, on a timer
//	cgroup2.Manager.Stat         reads everything; the budget for 300 cgroups is 5 ms
//	cgroup2.Manager.EventChan    one inotify instance per cgroup; a user has only 128
//	cgroup1.New                  creates cgroups in every hierarchy, and silently
//	                             skips missing ones
//	cgroup1 Update               errors omit the value
//	cgroup1 Freeze               retries every millisecond, forever: D state hangs it
//	cgroup1 Delete               retries five times, on a timer
//	cgroup1 RegisterMemoryEvent  equivalent to Watcher.OOM; the only usable one
//
// This package follows the library's structure: a small file per controller, a resource as a
// list of files and values, and errors that quote the value written.
//
// # Performance
//
// Opening a kernel file costs five times as much as reading it. The cost of reading depends on
// the number of files, since each touches a few cold cache lines. A Meter therefore keeps files
// open, and skips those that cannot have changed (pressure, if nothing in the parent stalled)
// or rarely change (limits). Measuring 100 tasks of 3 processes each (400 cgroups) takes two
// thirds of the time needed to read all files of the 300 leaves, which is 5 to 7 ms of CPU on a
// hybrid host, or 14 to 24 ms if the files are reopened each time. Creating a leaf and writing
// four limits takes 0.2 ms.
//
// Joining a v1 hierarchy takes 0.05 ms, but the first join through cgroup.procs after an idle
// period takes 8 to 12 ms (an RCU grace period). A single-threaded process therefore writes "0"
// to tasks instead, which does not wait since Linux 5.5.
//
// Out of scope: reacting to an OOM kill or a foreign process, joining v1 cgroups (the exec step
// does that), systemd (package sandbox/cgroup/scope), and isolation.
package cgroup
