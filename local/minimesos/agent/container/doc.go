// Package container starts executors like the containerizer of a Mesos agent, and kills their
// remaining processes when they exit.
//
// A Spec describes the first process: directory, arguments, environment, user, and the location
// of its cgroups, if any. Start returns a Process, which identifies the process even to a
// program that is not its parent.
//
// When the first process of a container exits, the remaining processes are killed. With cgroups
// ("linux launcher"), these are all processes in the cgroups. Without cgroups ("posix
// launcher"), they are the members of its session and its descendants. As in Mesos, a process
// that left the session with a double fork is not found.
//
// A container can have a PID namespace, but shares the host's file system and network.
package container
