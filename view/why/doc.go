// Package why explains the state of a task for dewar why and the observer's web UI. An
// explanation leads with the cause, states it once, and follows it with labeled details:
//
//	shop FAILED: migrate exited with status 5 after 8ms
//	  stderr:  shop.db is locked
//	  rule:    no retries left (max_failures: 1), so the task failed
//	  blocked: web was waiting for migrate
//	  logs:    dewar logs shop migrate
//
// The text is built from the facts in a taskdir.View. Each fact carries the check, run and line that it is
// about, so the package never parses a sentence that it has written. Package taskview parses those that a
// deployment has stored. Logs are quoted. A common error in them only selects what to
// measure: the package inspects the host's sockets and file systems, the task's
// resource usage and locks, and the tasks that it connects to. It opens no connections.
//
// One list of facts has two renderers: Explanation.Report for scripts, and the shorter form for people in
// display.go. Neither quotes the value of a secret, and only Report.Tails keeps the credentials in URLs.
package why
