package why

import (
	"fmt"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// explainStopped reports the first process of a live run that a signal or a debugger has
// suspended. The journal cannot show this, because such a run has not exited.
func (x *explainer) explainStopped(p *machine.ProcessState) {
	for _, s := range x.liveMembers(p) {
		switch s.State {
		case 'T':
			x.addCause(fmt.Sprintf("%s is suspended: process %d was stopped by a signal (state T)", p.Name, s.Pid))
			x.addDetail("fix", fmt.Sprintf(`run "kill -CONT %d" to continue it`, s.Pid))
			return
		case 't':
			x.addCause(fmt.Sprintf("%s is suspended: process %d was stopped by a debugger (state t)", p.Name, s.Pid))
			return
		}
	}
}

// liveMembers returns the main process of a live run and its descendants, if the host may be inspected.
func (x *explainer) liveMembers(p *machine.ProcessState) []proc.Stat {
	run := p.Last()
	if !x.inspectHost || x.view.Rebooted || !isLive(p) {
		return nil
	}
	pid := x.view.MainPID(run)
	if !proc.Alive(pid, uint64(run.Start)) {
		return nil
	}
	main, err := proc.ReadStat(pid)
	if err != nil {
		return nil // it has just exited
	}
	descendants, _ := proc.Descendants([]int{pid}, main.Start) // on error, only the main process is inspected
	return append([]proc.Stat{main}, descendants...)
}
