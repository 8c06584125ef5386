// Package taskinfo reads what a framework wants to run.
//
//	TaskInfo, Place ──▶ Read ──▶ Request: task.json, and what session and report need
//	                        └──▶ an error for the framework: why it is not run
//
// There are two kinds of orders. A plain command, which any framework can send, runs as Mesos' own
// executors would run it, and its health_check and check become checks of Dewar. Otherwise the data
// is a Dewar task, a task.Assignment as JSON, or Aurora's AssignedTask, whose templates are bound
// here. docs/mesos.md describes what happens to each field.
//
// What is not supported is refused here, at the LAUNCH, and not discovered later: a Request that is
// returned can be run, as far as the TaskInfo and the Place tell.
//
// Not in this package: users, files, the clock and everything else that is not an argument. The
// same TaskInfo in the same Place always gives the same Request, so that a later executor process
// reads the same task.
package taskinfo
