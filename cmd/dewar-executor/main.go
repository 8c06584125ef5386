// Dewar-executor is the supervisor: it runs one task, and the task's shim restarts it if it
// exits.
//
//	dewar-executor [option…] <task dir>   run the task in this directory
//	dewar-executor [option…]              run the task that a Mesos agent sends to this container
//	dewar-executor --can-take <task dir>  check whether this binary could take over that task
//	dewar-executor --help | --version
//
// It is not started by hand: dewar run and Mesos agents start it through dewar-shim. Its
// options are defined in executor/daemon; most can also be set in the environment and in
// /etc/dewar/executor.yaml. It passes LANG and TZ on to the task's processes.
//
// It logs to stderr, which the shim redirects to brain.log.
package main

import (
	"os"

	"github.com/dewarhq/dewar/executor/daemon"
	"github.com/dewarhq/dewar/internal/release"
)

// version is set by the linker; see the Makefile.
var version string

func main() { os.Exit(daemon.Main(release.Version(version), os.Args[1:])) }
