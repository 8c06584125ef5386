// Package joblogs merges the logs of a job's tasks into one stream, ordered by time.
//
//	fsm.State ─▶ tasks ─▶ one source each ─▶ merge by time ─▶ v1.LogBatch
//	select.go              │  ▲               stream.go        lines and cursor changes
//	                       ▼  │ reads.go
//	               the observer of the task's host (taskdir.ReadChunk)
//
// Observers keep no state. Each request carries the positions to read from, and the observer
// filters the lines. A follower polls all its tasks in rounds, and looks for new tasks before
// each. Terminated tasks stay in the state for at least an hour, so a task that starts and exits
// between two rounds is found too.
//
// # Resuming
//
// The cursor holds the positions in each unfinished task, and the number of the newest task that
// was considered (cursor.go). Every batch contains its lines together with their effect on the
// cursor. A client that applies only whole batches can therefore continue on any node without
// losing or repeating a line.
//
// # Memory
//
// A source buffers at most one chunk, and nothing is requested while a batch is being sent. Chunks
// are large while a role's streams together buffer less than sharedBufferSize, and small otherwise.
//
// The package does not authorize; see service.Service.Logs.
package joblogs
