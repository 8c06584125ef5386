// Package health defines the summary of a task's health, and the causes of its problems.
//
// The supervisor computes one Summary per task (supervisor/machine), the executor sends it
// in the Label of every status update, and the scheduler stores it with the task. Every
// view, update rule and metric reads that Summary instead of deriving its own.
//
// A cause is a value: a Problem is why a task is not ready, a Failure how a run has failed, and a
// KillCause why a task was killed. Each has methods that return its text. Programs decide by the
// values, and only old_records.go recognizes stored sentences: to derive values from earlier releases'
// sentences, and to reword those for display.
//
// Under a restart budget, the Summary also carries the task's RestartRequest, which the
// scheduler answers with a RestartReply. Its other messages are StopRequest and ReportRequest.
//
// The JSON form is part of the executor's protocol and of the scheduler's log: a field that
// is added later needs the tags omitempty and since (see scheduler/fsm).
package health
