// Package upgrade runs tasks through an upgrade: the current supervisor takes over
// a task from every release, and works with its shim. The older programs are built from
// the repository's history.
package upgrade
