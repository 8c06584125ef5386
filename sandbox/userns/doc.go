// Package userns manages the user namespaces of tasks with "users: private": it maps each ID in
// a task to a host ID and creates the namespaces. It knows nothing about tasks, images or
// mounts, apart from creating ID-mapped mounts.
//
// # Running as root
//
// A task gets a range of 65536 IDs that no host user has. Individual IDs are mapped outside the
// range, to the users that the task runs for. The pool of ranges is the "dewar-tasks" entry in
// /etc/subuid, and starts at 1879048192 by default. Groups use the same numbers.
//
//	first range     shared by all tasks if the kernel cannot ID-map image layers
//	lower half      one range per active task
//	upper half      one range per user, by uid: the on-disk owners of files in volumes
//
//	/var/lib/dewar/ranges/<first id>   symlink to the directory of the task that holds the range
//	<task>/ids                         the task's Claim; a symlink is valid only if this file agrees
//
// # Running as an unprivileged user
//
// newuidmap(1) gives a user one namespace, the outer namespace, in which the user is root and
// its subordinate IDs are 1 to 65536. Dewar's programs work there as they otherwise do as root.
// A task's namespace is nested in it, and its range starts at 0.
//
// # Design notes
//
//   - The image's user maps to the task's user, so the sandbox, logs and checks need no mapping.
//     Root's sandbox belongs to an ID in the range, or a task could leave a setuid-root program
//     there.
//   - All runs of a task share one user namespace, because it owns their other shared namespaces.
//   - Volumes are mapped and never chowned, which is slow and can be interrupted. Users whose
//     uids differ by a multiple of 2047 share an on-disk range.
//   - A range is released when its task finishes, not when it is removed, or a cron job would
//     exhaust the pool. A later task may therefore get the IDs of files in an old sandbox.
//   - Without ID-mapped mounts layers are copied, because ordinary users cannot use metacopy.
package userns
