// Package pages has the pages of dewar-observer: the tasks of a machine with the broken ones first,
// why a task is in its state, what it uses, its processes and their runs, logs, evidence and files.
//
// They say what dewar status, why, inspect, logs and evidence say, from the same functions, and change
// nothing. Package access says who may see which task, and package internal/web has what these
// pages share with those of the scheduler.
//
//	GET /                                     list.go     the tasks: search, skip
//	GET /tasks/ID                             task.go     a task
//	GET /tasks/ID/processes/PROCESS           process.go  a process
//	GET /tasks/ID/processes/PROCESS/RUN       process.go  a run
//	GET /tasks/ID/processes/PROCESS/RUN/evidence/WHY/FILE   files.go
//	GET /tasks/ID/logs                        logs.go     the latest lines: process, stream, grep, lines, download
//	GET /tasks/ID/logs/PROCESS/RUN/STREAM     logs.go     any place of one log, as text.go says
//	GET /tasks/ID/files/PATH                  files.go    the sandbox: a directory, or a file likewise
//	GET /events?page=…                        stamp.go    which of these pages have changed
//
// ID is the name of the task's directory. Of a file, at is the place to show, file its inode (a log
// that is rotated has several files), search a text to find from there on, and download sends it.
//
// All browsers share what is known of the tasks (overview.go). What tasks have used in the last hour
// is kept in memory (history.go), and is empty after a restart. What open pages may
// cost is limited (pace.go).
package pages
