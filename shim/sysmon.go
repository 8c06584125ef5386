package shim

import (
	"time"

	"github.com/dewarhq/dewar/internal/proc"
)

// sysmonSlack is the timer slack of the runtime's own threads.
const sysmonSlack = 4 * time.Millisecond

// slowSysmon halves the context switches of a task with many short processes.
//
// The os/signal goroutines need the only P, so a signal may now reach the loop up to twice
// sysmonSlack late. Run exits are not delayed; see expectExit.
//
// The calling thread keeps its slack, because runs and the supervisor inherit it.
func slowSysmon() {
	proc.SlowSysmon(sysmonSlack)
	proc.RestoreTimerSlack()
}
