// Package userns has the user namespaces of tasks with "users: private": which id of the machine
// each id in a task is, and how such a namespace is made. It does not know tasks, images or mounts
// beyond mapping the owners of one.
//
// # Root
//
// A task gets a range of 65536 ids that no user of the machine has. Single ids are mapped elsewhere:
// to the users that the task runs for. The pool of ranges is that of "dewar-tasks" in /etc/subuid,
// or begins at 1879048192. Groups have the same numbers.
//
//	first range     shared by all tasks where the kernel cannot map the layers of images
//	lower half      one for each task that is not over
//	upper half      one for each user, by its uid: the owners that files in volumes have on the disk
//
//	/var/lib/dewar/ranges/<first id>   a link to the directory of the task that has the range
//	<task>/ids                         its Claim; a link counts only if this file agrees
//
// # Ordinary users
//
// newuidmap(1) gives a user one namespace, the outer one, in which the user is root and its
// subordinate ids are 1 to 65536. Dewar's programs do there what they do as root elsewhere. The
// namespace of a task is within it, and its range begins at 0.
package userns
