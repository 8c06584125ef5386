// Dewar-scheduler keeps jobs running on a Mesos cluster. It is a Mesos framework with
// a replicated log, and it serves the API that `dewar job` uses.
//
//	dewar-scheduler --master HOST:PORT,… | zk://HOST:PORT,…/mesos [option…]
//	dewar-scheduler recover --dir DIR FILE   a backup from a stopped node, without entries that panic
//
// One node is enough. Three or five, started with --peers and --join, tolerate one or two
// failures. Every option can also be set in the environment (--tokens as DEWAR_TOKENS)
// and in /etc/dewar/scheduler.yaml. The scheduler may be killed at any time: tasks
// keep running, and no state is lost.
//
// Exit status: 0 stopped on request; 1 from check-configured: no master is configured;
// 100 usage error, a panic that recurs at every start, or an empty directory in place of a
// member's; 111 system error.
package main

import (
	"os"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/scheduler/daemon"
)

// version is set by the linker; see the Makefile.
var version string

func main() { os.Exit(daemon.Main(release.Version(version), os.Args[1:])) }
