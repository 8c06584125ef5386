// Package privacy closes the directories above a task's data to the other accounts of the host.
//
// The modes of a sandbox or a volume protect nothing: their owner is the workload, which changes them
// with chmod, cp -a or tar, and a task with several users needs them open. The directory above belongs to
// the supervisor, so that one is closed. An ACL lets the task's users search it.
//
//	<task dir>/       CloseDir    sandbox/ and the task's other files
//	<parent>/         Parent      volumes, which outlive the task
//
// Entries of the ACL that an administrator has written are kept, and a directory that an administrator
// has closed is never opened.
package privacy
