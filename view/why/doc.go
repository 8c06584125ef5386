// Package why explains the state of a task for dewar why and the observer's web UI. An
// explanation leads with the cause, states it once, and follows it with labeled details:
//
//	shop FAILED: migrate exited with status 5 after 8ms
//	  stderr:  shop.db is locked
//	  rule:    no retries left (max_failures: 1), so the task failed
//	  blocked: web was waiting for migrate
//	  logs:    dewar logs shop migrate
//
// The text is built from the facts in a taskdir.View. Sentences stored in the journal are shown
// as they are, and are never parsed. Logs are quoted. A common error in them only selects what to
// measure: the package inspects the host's sockets and file systems, the task's
// resource usage and locks, and the tasks that it connects to. It opens no connections.
//
// The JSON of an explanation quotes logs as they are. display.go derives the shorter form for people.
package why
