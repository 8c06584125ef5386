package why

import (
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// Explanation is a cause with the facts that support it or follow from it. Report renders them for scripts,
// and DisplayDetails and String for people.
type Explanation struct {
	ID      string
	Process string
	State   machine.TaskState // of the task
	Cause   string            // the most direct cause

	// Excerpts are the output of the runs that are explained, for people.
	Excerpts []Excerpt

	// Operational is set for an active, supervised task in which nothing is failing, suspended or at a
	// limit, and nothing was recently killed for lack of memory.
	Operational bool

	facts     []fact      // in order of relevance
	causeFact fact        // from which Cause is; the zero value if that is a supervision problem
	undoCause health.Undo // that Cause includes, if a deployment has stopped the task
	openPorts string      // see describeOpenPorts

	// See the fields of Report.
	problems []string
	causes   []string
	tails    []taskview.Tail
}

// fact is one statement of an explanation, with what it is about. The form for people compares those subjects
// to state each thing once.
type fact struct {
	label     string
	text      string // has several lines only if it is the output of a process
	shortText string // replaces text for people, unless it is empty
	audience  audience

	process string               // whose run it is about, or whose logs its command prints; "" for none or all
	run     *machine.Run         // that it describes or quotes, or nil
	check   taskview.CheckReport // that it describes, or that has stopped run; otherwise the zero value
	line    string               // the one line that shortText quotes, without notes; "" if there are none or several

	evidence Evidence // see Detail
}

// audience selects the forms of an explanation that include a fact.
type audience int

const (
	forAll     audience = iota
	forScripts          // it repeats another fact, but the JSON keeps its entries
	forPeople
)

// Labels that the renderers know.
const (
	labelAlso = "also" // a further cause
	labelLogs = "logs" // the command that prints the logs of a process
)

// Detail is a fact as it is shown.
type Detail struct {
	Label string `json:"label"`
	Text  string `json:"text"` // has several lines only if it is the output of a process

	Evidence Evidence `json:"-"` // set if Text ends with the directory of saved evidence; only in DisplayDetails

	outputLine string // see fact.line; only in DisplayDetails
}

// Evidence identifies evidence that was saved for a run.
type Evidence struct {
	Run task.RunID
	For string
}

// FromLogs reports whether the detail repeats one of the Excerpts or is a command that prints a log.
// Other details can quote logs too; to restrict that, use ExplainWithAccess.
func (d Detail) FromLogs() bool { return isFromLogs(d.Label) }

func isFromLogs(label string) bool { return isOutput(label) || label == labelLogs }

func isOutput(label string) bool {
	return label == string(taskdir.Stdout) || label == string(taskdir.Stderr)
}

// Report is what `dewar why --json` prints.
type Report struct {
	ID      string            `json:"id"`
	Process string            `json:"process,omitempty"`
	State   machine.TaskState `json:"state"`   // state of the task
	Cause   string            `json:"cause"`   // the most direct cause
	Details []Detail          `json:"details"` // everything else, in order of relevance

	// The same information, grouped by kind.
	Problems []string        `json:"trouble"` // supervision problems
	Causes   []string        `json:"causes"`  // the most direct cause first
	Tails    []taskview.Tail `json:"tails"`   // the last output of failed runs; unlike Details, with its URLs
}

// Report returns the form for scripts. It keeps every entry, and does not decode log lines. No list is nil.
func (e *Explanation) Report() Report {
	r := Report{
		ID: e.ID, Process: e.Process, State: e.State, Cause: e.Cause,
		Details:  []Detail{},
		Problems: append([]string{}, e.problems...),
		Causes:   append([]string{}, e.causes...),
		Tails:    append([]taskview.Tail{}, e.tails...),
	}
	for _, f := range e.facts {
		if f.audience != forPeople {
			r.Details = append(r.Details, Detail{Label: f.label, Text: f.text})
		}
	}
	return r
}

// AppendDetail adds a fact that only the caller knows.
func (e *Explanation) AppendDetail(label, text string) {
	e.facts = append(e.facts, fact{label: label, text: text})
}

// AppendLogsFlags appends flags to each suggested "dewar logs" command.
func (e *Explanation) AppendLogsFlags(flags string) {
	for i, f := range e.facts {
		if f.label == labelLogs {
			e.facts[i].text += flags
		}
	}
}

// OneLine returns the cause with its most telling detail: the ports of a server that refuses its probes, or
// the last output of a failed run. It reveals nothing about the host, and no more of the logs than the
// task's status does. v is the view that was explained.
func (e *Explanation) OneLine(v *taskdir.View) string { return health.WithOutput(e.OneLineParts(v)) }

// OneLineParts returns OneLine without the quoted output, and that output, which may be empty.
func (e *Explanation) OneLineParts(v *taskdir.View) (cause, output string) {
	if steps := taskview.AwaitedSteps(v); e.Operational && len(steps) > 0 {
		return taskview.DescribeAwaitedSteps(steps), ""
	}
	if e.openPorts != "" {
		return e.openPorts + "; " + e.Cause, ""
	}
	return e.Cause, taskview.LastOutput(v, e.Cause)
}
