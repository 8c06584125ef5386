package why

import (
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/mask"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// Scope is whether an explanation inspects the host. That reveals which files exist and which processes
// use a port, which a privileged program must not disclose to a less privileged caller.
type Scope bool

// The scopes of an explanation.
const (
	TaskOnly    Scope = false
	TaskAndHost Scope = true
)

// AllProcesses selects the whole task in place of one process.
const AllProcesses = ""

// Explain explains the state of a process, or of the task if process is AllProcesses.
func Explain(v *taskdir.View, process string, scope Scope) *Explanation {
	return ExplainWithAccess(v, process, scope == TaskAndHost, allowAll)
}

func allowAll(fs.FileInfo) bool { return true }

// ExplainForCluster explains a Mesos task to a user on another host, who reads logs through the scheduler.
func ExplainForCluster(v *taskdir.View) *Explanation {
	x := newExplainer(v, AllProcesses, true, allowAll)
	x.requiresSecrets = true
	e := x.explain()
	for i, f := range e.facts {
		if f.label != labelLogs {
			continue
		}
		e.facts[i].text = "dewar job logs " + text.ShellQuote(v.ID)
		if f.process != "" {
			e.facts[i].text += " --process " + text.ShellQuote(f.process)
		}
	}
	return e
}

// ExplainWithAccess is like Explain, but reads only the logs that mayRead allows.
func ExplainWithAccess(v *taskdir.View, process string, inspectHost bool, mayRead func(fs.FileInfo) bool) *Explanation {
	return newExplainer(v, process, inspectHost, mayRead).explain()
}

func (x *explainer) explain() *Explanation {
	x.explainAlone()
	if x.undiagnosed != nil && x.view.Launch != nil {
		end := len(x.facts)
		x.explainSurroundings(x.undiagnosed)
		findings := x.facts[end:]
		x.facts = slices.Concat(x.facts[:x.hintIndex], findings, x.facts[x.hintIndex:end])
		x.insertPeers()
	}
	x.openPorts = x.describeOpenPorts()
	if x.openPorts != "" {
		x.facts = slices.Insert(x.facts, 0, fact{label: "port", text: x.openPorts})
		x.causes = append(x.causes, x.openPorts)
	}
	x.quoteRecurringLines()
	e := x.Explanation // without the explainer's logs and state of the host
	return &e
}

func newExplainer(v *taskdir.View, process string, inspectHost bool, mayRead func(fs.FileInfo) bool) *explainer {
	x := &explainer{view: v, now: taskdir.Now(), inspectHost: inspectHost, mayRead: mayRead, explained: map[string]bool{}}
	x.shown = make(map[string]bool)
	x.displayed = make(map[displayedLine]bool)
	x.host = newHostState(v)
	x.Explanation = Explanation{ID: v.ID, Process: process, State: v.State.State}
	return x
}

// explainAlone explains the task without its peers.
func (x *explainer) explainAlone() {
	v := x.view
	process := x.Process
	x.addFailedTails(process)
	if x.inspectHost {
		x.resources = readResources(v, process, usage.NewReader())
	}
	if !v.Finished() { // a problem makes the recorded state unreliable, so it comes first
		x.explainProblems()
	}
	if process == "" {
		x.explainTask()
	} else if p := x.process(process); p != nil {
		x.explainExhausted(labelFiles, labelPids)
		x.explainProcess(p)
		x.explainExhausted(labelMemory)
		x.explainShutdown()
	}
	x.explainUnkillable()
	x.explainLatestPreStops(process)
	x.explainForcedStops(process)
	x.explainRedirects(process)
	x.explainNotifications()
	x.explainSurvivedLimits()
	x.explainAwaitedSteps(process)
	x.explainFullVolumes()
	x.explainUsage()
	if v.Finished() {
		x.explainProblems()
	}
	if x.Cause == "" {
		x.addCause("the task has not started yet")
	}
}

// maxDetails limits the length of an explanation.
const maxDetails = 40

// explainer builds an Explanation.
type explainer struct {
	Explanation
	view        *taskdir.View
	now         machine.Instant
	inspectHost bool
	mayRead     func(fs.FileInfo) bool
	resources   []resource
	undiagnosed *output         // of the first failure without a hint; only with inspectHost
	hintIndex   int             // where among the facts that hint would be
	peers       []fact          // see insertPeers
	explained   map[string]bool // by process name
	shown       map[string]bool // the lineKind of each quoted line of output
	displayed   map[displayedLine]bool
	secrets     map[string]mask.Secrets // by process name; see describeRun
	slowProbe   bool                    // an unhealthy check got no prompt response
	host        *hostState

	// requiresSecrets is set if the explanation leaves the host; see mayQuoteLogs.
	requiresSecrets bool
}

// addCause sets the cause or, if there already is one, adds a further cause as a detail.
func (x *explainer) addCause(cause string) { x.addCauseFact(fact{text: cause}) }

// addRunCause is addCause for the description of a run that is no longer live.
func (x *explainer) addRunCause(process string, run *machine.Run) {
	x.addCauseFact(fact{
		text:    taskview.DescribeRun(x.view, process, run),
		process: process,
		run:     run,
		check:   taskview.ReportStoppingCheck(x.view, process, run),
	})
}

// addCauseFact is addCause for a fact without a label.
func (x *explainer) addCauseFact(f fact) {
	switch {
	case x.Cause == "":
		x.Cause = f.text
		x.causeFact = f
		x.causes = append(x.causes, f.text)
		return
	case x.view.Quarantine != nil || x.view.Stale():
		f.label = "last seen"
	default:
		f.label = labelAlso
	}
	x.appendCause(f)
}

// add adds a detail and lists it among the causes.
func (x *explainer) add(label, text string) { x.appendCause(fact{label: label, text: text}) }

func (x *explainer) appendCause(f fact) {
	if len(x.facts) < maxDetails {
		x.facts = append(x.facts, f)
		x.causes = append(x.causes, f.text)
	}
}

func (x *explainer) addf(label, format string, args ...any) {
	x.add(label, fmt.Sprintf(format, args...))
}

// addDetail adds a detail that is not a cause.
func (x *explainer) addDetail(label, text string) { x.appendFact(fact{label: label, text: text}) }

func (x *explainer) appendFact(f fact) {
	if len(x.facts) < maxDetails {
		x.facts = append(x.facts, f)
	}
}

// restrictFrom sets the audience of the facts from an index on.
func (x *explainer) restrictFrom(start int, a audience) {
	for i := start; i < len(x.facts); i++ {
		x.facts[i].audience = a
	}
}

// hasDetail reports whether a fact has the given text.
func (x *explainer) hasDetail(text string) bool {
	return slices.ContainsFunc(x.facts, func(f fact) bool { return f.text == text })
}

func (x *explainer) explainProblems() {
	for _, p := range taskview.Problems(x.view, time.Unix(0, x.now.Wall)) {
		x.problems = append(x.problems, p.String())
		if x.Cause == "" {
			x.Cause = p.Text
		} else {
			x.addDetail("warning", p.Text)
		}
		if p.Fix != "" {
			x.addDetail("fix", p.Fix)
		}
	}
}

// process returns the state of a process, or nil if there is none with that name.
func (x *explainer) process(name string) *machine.ProcessState {
	for i := range x.view.State.Processes {
		if p := &x.view.State.Processes[i]; p.Name == name {
			return p
		}
	}
	return nil
}

// since formats the time that has elapsed since an instant.
func (x *explainer) since(at machine.Instant) string {
	return format.Duration(time.Duration(x.now.Wall - at.Wall))
}

// until formats the time that remains until a boot time. ok is false if that time has passed or
// belongs to an earlier boot.
func (x *explainer) until(boot int64) (remaining string, ok bool) {
	return format.Duration(time.Duration(boot - x.now.Boot)), boot > x.now.Boot && !x.view.Rebooted
}
