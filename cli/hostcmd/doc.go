// Package hostcmd implements the commands that concern this host and its installation of Dewar
// rather than one task: doctor, gc, upgrade, version and local.
package hostcmd
