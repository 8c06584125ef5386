package taskview

import (
	"fmt"
	"sort"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Edge is one edge of a task's graph: To starts when From has reached the condition
// When.
type Edge struct {
	From string    `json:"from"`
	To   string    `json:"to"`
	When task.When `json:"when"`
}

// Edges returns the distinct edges of a task, ordered by destination process. They are derived
// from the task's "order" and each process's "after".
func Edges(t task.Task) []Edge {
	edges := []Edge{}
	for i, incoming := range t.Edges() {
		for _, e := range incoming {
			edges = append(edges, Edge{e.Process, t.Processes[i].Name, e.When})
		}
	}
	return edges
}

// GraphState returns the state that a graph shows for a process: "unhealthy" while it runs with an
// unhealthy check, and otherwise its own.
func GraphState(p machine.ProcessState) string {
	if HasUnhealthyCheck(&p) {
		return Verdict(judge.Unhealthy)
	}
	return string(p.State)
}

// Dot returns a task's graph in the Graphviz DOT language. states, which may be nil, maps
// process names to the states that determine their colors.
func Dot(t task.Task, states map[string]string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "digraph %s {\n", quote(t.Name))
	b.WriteString("\trankdir=LR;\n\tnode [shape=box, fontname=\"sans-serif\"];\n")
	var final []string
	for _, p := range t.Processes {
		if p.Final {
			final = append(final, formatNode(p, states[p.Name]))
		} else {
			b.WriteString("\t" + formatNode(p, states[p.Name]))
		}
	}
	if len(final) > 0 {
		b.WriteString("\tsubgraph cluster_final {\n\t\tlabel=\"final processes\";\n\t\tstyle=dashed;\n")
		for _, n := range final {
			b.WriteString("\t\t" + n)
		}
		b.WriteString("\t}\n")
	}
	for _, e := range Edges(t) {
		label := ""
		if e.When != task.WhenSuccess {
			label = fmt.Sprintf(" [label=%s, style=dashed]", quote(string(e.When)))
		}
		fmt.Fprintf(&b, "\t%s -> %s%s;\n", quote(e.From), quote(e.To), label)
	}
	b.WriteString("}\n")
	return b.String()
}

var fillColors = map[string]string{
	"FORKED": "lightyellow", "RUNNING": "lightblue", "SUCCESS": "palegreen",
	"FAILED": "salmon", "KILLED": "lightgrey", "LOST": "orange", "unhealthy": "salmon",
}

func formatNode(p task.Process, state string) string {
	label := p.Name
	var kinds []string
	if p.Daemon {
		kinds = append(kinds, "daemon")
	}
	if p.Ephemeral {
		kinds = append(kinds, "ephemeral")
	}
	if state != "" {
		kinds = append(kinds, state)
	}
	if len(kinds) > 0 {
		label += "\n" + strings.Join(kinds, ", ")
	}
	attributes := map[string]string{"label": label}
	var styles []string
	if p.Ephemeral {
		styles = append(styles, "dashed")
	}
	if p.Daemon {
		attributes["peripheries"] = "2"
	}
	if fill := fillColors[state]; fill != "" {
		styles = append(styles, "filled")
		attributes["fillcolor"] = fill
	}
	if len(styles) > 0 {
		attributes["style"] = strings.Join(styles, ",")
	}
	return quote(p.Name) + " [" + formatAttributes(attributes) + "];\n"
}

func formatAttributes(attributes map[string]string) string {
	var pairs []string
	for name, value := range attributes {
		pairs = append(pairs, name+"="+quote(value))
	}
	sort.Strings(pairs)
	return strings.Join(pairs, ", ")
}

// quote quotes a string for Graphviz: only the quote and the backslash are special,
// and a newline is written \n.
func quote(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(s) + `"`
}
