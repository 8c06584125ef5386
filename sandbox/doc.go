// Package sandbox creates a task's directories and determines the user, environment and command
// line of each process.
//
// Its inputs are a task directory, the user that the task runs as, and one process of the task.
// Its outputs are directories on disk and values (a User, an environment, an argv) for the
// shim's spec file.
//
//	<task dir>/            owned by the supervisor; closed to all but the task's Audience
//	  sandbox/             owned by the user, 0700; HOME and the default working directory
//	    .tmp/              owned by the user; TMPDIR, often through a link (LinkTmpDir)
//	    .logs/<p>/<n>/     created by the shim for each run, removed by Prune
//	    .thermos_profile   owned by the user; BASH_ENV if it is a regular file
//
// Everything below sandbox/ is untrusted. Files there are opened, created and removed only
// through an os.Root or without following symlinks. Once the user owns the sandbox, the owner
// and mode of existing files are never changed.
//
// Two files next to the sandbox, groups and disk, record the task's cgroups and disk usage.
// This package reads and writes them; the subpackages cgroup, disk and container create the
// cgroups and quotas themselves.
//
// On a host with a directory such as LDAP, the file .users holds the IDs that serve during an outage.
//
// The supervisor decides when to create, limit or kill any of these. The shim opens the log
// files.
package sandbox
