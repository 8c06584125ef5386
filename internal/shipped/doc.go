// Package shipped relates the working directory of a process to the copies that a task's artifacts
// put into its sandbox.
//
// A relative cwd is resolved against the task file, so it names the source of an artifact and not
// the copy. That is valid, but the process then runs whatever was built last, also after an undo.
// Warnings and hints use this package to detect that case, and to name the copy.
package shipped
