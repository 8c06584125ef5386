// Dewar-observer reports on all tasks of this host. It only reads their directories:
// it does not contact supervisors, changes nothing there, and may be killed at any time.
//
//	dewar-observer [--listen ADDRESS] [--root DIR]    serve Prometheus metrics and the web UI
//	dewar-observer metrics [--root DIR]               print the metrics once
//
// Run one on each agent, as root or as a user who may read the tasks. Every option can
// also be set in the environment (--listen as DEWAR_LISTEN) and in
// /etc/dewar/observer.yaml.
//
// Exit status: 0 stopped on request, or metrics printed; 100 usage error; 111 system
// error.
package main

import (
	"os"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/observer/daemon"
)

// version is set by the linker; see the Makefile.
var version string

func main() { os.Exit(daemon.Main(release.Version(version), os.Args[1:])) }
