// Package run implements the commands that start a task on this host and follow it: run,
// simplerun and deploy.
//
// The command never supervises the task itself. It creates the task directory, starts a shim
// (package launch), and then reads the journal like any other observer. Package host/deploy
// implements deployments, --replace and the waits of --detach.
package run
