// Package oneoff derives the task in which "dewar exec --new" and "dewar job exec --new" run a
// command from the task of a service or job. It performs no I/O.
//
// Without input, the command is the task's only process, and the client copies its logs. With input,
// the process is a placeholder, and the client enters it as "dewar exec" does.
package oneoff
