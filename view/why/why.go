package why

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// Explanation is what `dewar why --json` prints.
type Explanation struct {
	ID      string            `json:"id"`
	Process string            `json:"process,omitempty"`
	State   machine.TaskState `json:"state"`   // state of the task
	Cause   string            `json:"cause"`   // the most direct cause
	Details []Detail          `json:"details"` // everything else, in order of relevance

	// The same information, grouped by kind.
	Problems []string        `json:"trouble"` // supervision problems
	Causes   []string        `json:"causes"`  // the most direct cause first
	Tails    []taskview.Tail `json:"tails"`   // the last output of failed runs

	// Excerpts is like Tails, but is for people, and includes the other runs that are explained, such as
	// unhealthy ones.
	Excerpts []Excerpt `json:"-"`

	// Operational is set for an active, supervised task in which nothing is failing, suspended or at a
	// limit, and nothing was recently killed for lack of memory.
	Operational bool `json:"-"`

	openPorts   string   // see describeOpenPorts
	displayOnly []Detail // follow the Details in the form for people
}

// Detail is a labeled fact that supports or follows from the cause.
type Detail struct {
	Label string `json:"label"`
	Text  string `json:"text"` // has several lines only if it is the output of a process

	process string // whose logs the command prints; "" for all

	// For DisplayDetails.
	displayText string // replaces Text, unless it is empty
	isRedundant bool   // the cause or another detail says the same
}

// labelAlso labels a further cause.
const labelAlso = "also"

// labelLogs labels the command that prints the logs of a process.
const labelLogs = "logs"

// FromLogs reports whether the detail repeats one of the Excerpts or is a command that prints a log.
// Other details can quote logs too; to restrict that, use ExplainWithAccess.
func (d Detail) FromLogs() bool { return d.isOutput() || d.Label == labelLogs }

func (d Detail) isOutput() bool {
	return d.Label == string(taskdir.Stdout) || d.Label == string(taskdir.Stderr)
}

// AppendLogsFlags appends flags to each suggested "dewar logs" command.
func (e Explanation) AppendLogsFlags(flags string) {
	for _, details := range [][]Detail{e.Details, e.displayOnly} {
		for i, d := range details {
			if d.Label == labelLogs {
				details[i].Text += flags
			}
		}
	}
}

// OneLine returns the cause with its most telling detail: the ports of a server that refuses its probes, or
// the last output of a failed run. It reveals nothing about the host, and no more of the logs than the
// task's status does. v is the view that was explained.
func (e Explanation) OneLine(v *taskdir.View) string {
	if steps := taskview.AwaitedSteps(v); e.Operational && len(steps) > 0 {
		return taskview.DescribeAwaitedSteps(steps)
	}
	if e.openPorts != "" {
		return e.openPorts + "; " + e.Cause
	}
	return taskview.WithLastOutput(v, e.Cause)
}

// String formats the explanation for a terminal.
func (e Explanation) String() string { return e.format(e.DisplayDetails()) }

func (e Explanation) format(details []Detail) string {
	var b strings.Builder
	heading := strings.TrimSpace(e.ID + " " + string(e.State))
	b.WriteString(text.Printable(heading+": "+e.Cause) + "\n")
	var rows format.Table
	for _, d := range details {
		lines := []string{d.Text}
		if d.isOutput() {
			lines = strings.Split(d.Text, "\n")
		}
		label := d.Label + ":"
		for _, line := range lines {
			rows = append(rows, []string{label, line})
			label = ""
		}
	}
	width := 0
	for _, row := range rows {
		width = max(width, len(row[0]))
	}
	for _, row := range rows {
		b.WriteString(strings.TrimRight(fmt.Sprintf("  %-*s %s", width, row[0], text.Printable(row[1])), " ") + "\n")
	}
	return b.String()
}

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
func Explain(v *taskdir.View, process string, scope Scope) Explanation {
	return ExplainWithAccess(v, process, scope == TaskAndHost, func(fs.FileInfo) bool { return true })
}

// ExplainForCluster explains a Mesos task to a user on another host, who reads logs through the scheduler.
func ExplainForCluster(v *taskdir.View) Explanation {
	e := Explain(v, AllProcesses, TaskAndHost)
	for i, d := range e.Details {
		if d.Label != labelLogs {
			continue
		}
		e.Details[i].Text = "dewar job logs " + text.ShellQuote(v.ID)
		if d.process != "" {
			e.Details[i].Text += " --process " + text.ShellQuote(d.process)
		}
	}
	return e
}

// ExplainWithAccess is like Explain, but reads only the logs that mayRead allows.
func ExplainWithAccess(v *taskdir.View, process string, inspectHost bool, mayRead func(fs.FileInfo) bool) Explanation {
	x := explainAlone(v, process, inspectHost, mayRead)
	if x.undiagnosed != nil && v.Launch != nil {
		end := len(x.Details)
		x.explainSurroundings(x.undiagnosed)
		findings := x.Details[end:]
		x.Details = slices.Concat(x.Details[:x.hintIndex], findings, x.Details[x.hintIndex:end])
		x.insertPeers()
	}
	x.openPorts = x.describeOpenPorts()
	if x.openPorts != "" {
		x.Details = slices.Insert(x.Details, 0, Detail{Label: "port", Text: x.openPorts})
		x.Causes = append(x.Causes, x.openPorts)
	}
	x.quoteRecurringLines()
	return x.Explanation
}

// explainAlone explains a task without its peers.
func explainAlone(v *taskdir.View, process string, inspectHost bool, mayRead func(fs.FileInfo) bool) *explainer {
	x := &explainer{view: v, now: taskdir.Now(), inspectHost: inspectHost, mayRead: mayRead, explained: map[string]bool{}}
	x.shown = make(map[string]bool)
	x.displayed = make(map[displayedLine]bool)
	x.host = newHostState(v)
	x.Explanation = Explanation{
		ID: v.ID, Process: process, State: v.State.State,
		Details: []Detail{}, Problems: []string{}, Causes: []string{}, Tails: []taskview.Tail{},
	}
	x.addFailedTails(process)
	if inspectHost {
		x.resources = readResources(v, process)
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
	return x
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
	hintIndex   int             // where in Details that hint would be
	peers       []Detail        // see insertPeers
	explained   map[string]bool // by process name
	shown       map[string]bool // the lineKind of each line of output in Details
	displayed   map[displayedLine]bool
	slowProbe   bool // an unhealthy check got no prompt response
	host        *hostState
}

// addCause sets the cause or, if there already is one, adds a further cause as a detail.
func (x *explainer) addCause(cause string) {
	switch {
	case x.Cause == "":
		x.Cause = cause
		x.Causes = append(x.Causes, cause)
	case x.view.Quarantine != nil || x.view.Stale():
		x.add("last seen", cause)
	default:
		x.add(labelAlso, cause)
	}
}

// add adds a detail and lists it in Causes.
func (x *explainer) add(label, text string) {
	if len(x.Details) < maxDetails {
		x.addDetail(label, text)
		x.Causes = append(x.Causes, text)
	}
}

func (x *explainer) addf(label, format string, args ...any) {
	x.add(label, fmt.Sprintf(format, args...))
}

// addDetail adds a detail that is not a cause.
func (x *explainer) addDetail(label, text string) { x.appendDetail(Detail{Label: label, Text: text}) }

func (x *explainer) appendDetail(d Detail) {
	if len(x.Details) < maxDetails {
		x.Details = append(x.Details, d)
	}
}

func (x *explainer) explainProblems() {
	for _, p := range taskview.Problems(x.view, time.Unix(0, x.now.Wall)) {
		x.Problems = append(x.Problems, p.String())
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
