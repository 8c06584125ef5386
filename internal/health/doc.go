// Package health defines the summary of a task's health.
//
// The supervisor computes one Summary per task (supervisor/machine), the executor sends it
// in the Label of every status update, and the scheduler stores it with the task. Every
// view, update rule and metric reads that Summary instead of deriving its own.
//
// Under a restart budget, the Summary also carries the task's RestartRequest, which the
// scheduler answers with a RestartReply. Its other messages are StopRequest and ReportRequest.
//
// The JSON form is part of the executor's protocol and of the scheduler's log: a field that
// is added later needs the tags omitempty and since (see scheduler/core).
package health
