// Package shipped relates the working directory of a process to the copies that a task's artifacts
// put into its sandbox.
//
// A process whose cwd is the source of an artifact, and not the copy, runs whatever was built last,
// also after an undo. Errors, warnings and hints use this package to detect that case, and to name the copy.
package shipped
