// Package jobutil holds what the commands that talk to a scheduler share: connection flags,
// job key arguments with their completion and confirmation, job files,
// waiting for changes, the progress display, and quoting the log of a task that has failed.
//
// A command is a constructor, an options struct and a run function in one file of its group's
// package. It sends requests through the typed methods of scheduler/client and formats responses
// with view/jobs.
package jobutil
