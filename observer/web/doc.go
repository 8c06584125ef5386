// Package web implements the web UI of dewar-observer: the tasks on a host, broken ones
// first, and for each task the reason for its state, its resource usage, processes, runs, logs,
// evidence and files.
//
// The UI is read-only and uses the same functions as dewar status, why, inspect, logs and
// evidence. Package access decides who may see which task, and view/web contains what is
// shared with the scheduler's UI.
//
//	GET /                                     list.go     task list: search, skip
//	GET /tasks/ID                             task.go     a task
//	GET /tasks/ID/processes/PROCESS           process.go  a process
//	GET /tasks/ID/processes/PROCESS/RUN       process.go  a run
//	GET /tasks/ID/processes/PROCESS/RUN/evidence/WHY/FILE   files.go
//	GET /tasks/ID/logs                        logs.go     the latest lines: process, stream, grep, lines, download
//	GET /tasks/ID/logs/PROCESS/RUN/STREAM     logs.go     any part of one log; see text.go
//	GET /tasks/ID/files/PATH                  files.go    a directory or file in the sandbox
//	GET /events?page=…                        stamp.go    change notifications for these pages
//
// ID is the name of the task directory. File pages accept these query parameters: "at" is the
// offset to show, "file" is the inode (a rotated log has several files), "search" is a string
// to find from that offset on, and "download" sends the file.
//
// All browsers share one cache of task states (overview.go). The last hour of resource usage is
// kept in memory (history.go) and is lost on restart. The CPU cost of open pages is limited
// (web.Pacer).
package web
