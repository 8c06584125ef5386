package why

import (
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/taskdir/usage"
)

// cpuInterval is the minimum time over which CPU usage is measured. The host is searched meanwhile.
const cpuInterval = 500 * time.Millisecond

// failure is what is known about a failing process when the host is searched for the cause.
type failure struct {
	process    string
	end        time.Time // see output
	pids       []int     // of its live run
	errors     string    // the explanation so far, which quotes its output and its probes
	log        string    // more of its output
	definition string    // see definitionText
}

// explainSurroundings looks outside a process for the cause of a failure that has no hint.
func (x *explainer) explainSurroundings(o *output) {
	f := &failure{process: o.id.Process, end: o.end, errors: x.format(x.Report().Details)}
	var log []string
	for _, s := range o.streams {
		for _, l := range s.Lines() {
			log = append(log, l.Text)
		}
	}
	f.log = strings.Join(log, "\n")
	blocked := false
	for _, s := range x.liveMembers(x.process(f.process)) {
		f.pids = append(f.pids, s.Pid)
		blocked = blocked || s.State == 'D'
	}
	if !blocked { // or reading the task's files could block too
		f.definition = definitionText(x.view)
		x.explainCertificates(f, x.view)
		if full := describeNamedFullDisk(x.view, f.process, f.definition); full != "" && !x.view.State.DiskFull { // which is reported as a problem
			x.add("disk", full)
		}
	}
	if x.view.Finished() {
		return
	}
	var before usage.Sample
	isSlow := x.slowProbe && len(f.pids) > 0
	if isSlow {
		before, _ = usage.Read(x.view) // usage that cannot be read is omitted
	}
	x.explainLocks(f)
	x.explainPeers(f)
	if isSlow {
		time.Sleep(time.Until(before.At.Add(cpuInterval)))
		after, _ := usage.Read(x.view)
		x.explainCPU(before, after)
		x.addDetail("next", fmt.Sprintf(`run "dewar evidence %s %s" to see what it is doing`, x.ID, text.ShellQuote(f.process)))
	}
}

// explainCPU names the processes that were busy or throttled between two samples.
func (x *explainer) explainCPU(before, after usage.Sample) {
	const busyPercent = 20 // a busy loop gets no more on a loaded host
	if before.At.IsZero() {
		return
	}
	add := func(name string, from, to *usage.Reading) {
		switch s := usage.ComputeStats(*from, *to, after.At.Sub(before.At)); {
		case s.Throttled >= notablePercent:
			x.addf(labelCPU, "%s is throttled at %.0f%% of a CPU (resources: cpu_hard)", name, s.CPU)
		case s.CPU >= busyPercent && to != &after.Task:
			x.addf(labelCPU, "%s is busy: it uses %.0f%% of a CPU", name, s.CPU)
		}
	}
	for i := range min(len(before.Processes), len(after.Processes)) {
		if p := &after.Processes[i]; p.Name == before.Processes[i].Name {
			add(p.Name, &before.Processes[i].Reading, &p.Reading)
		}
	}
	add("the task", &before.Task, &after.Task)
}
