package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/doctor"
	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/sandbox/container"
)

func (a *app) doctorCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check what this machine offers for tasks, and say how to get what is missing",
		Long: `Doctor checks control groups, kernel features, limits, the clock, Dewar's own
programs and the directory of the tasks. It prints a line for each, and below each
problem what to do about it. It changes nothing.

Exit status: 1 if a task could not be started, or not be contained, here.`,
		Args: between(0, 0, "no argument"),
		RunE: func(c *cobra.Command, args []string) error {
			root, err := a.tasksRoot()
			if err != nil {
				return err
			}
			facts := doctor.Look(doctor.Options{Root: root, Programs: a.ownPrograms(), Version: version})
			if err := a.tellFacts(facts, asJSON); err != nil {
				return err
			}
			if doctor.AnyBad(facts) {
				return silent(exitFailed)
			}
			return nil
		},
	}
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) ownPrograms() doctor.Programs {
	p, err := a.programs()
	out := doctor.Programs{Shim: p.Shim, Supervisor: p.Supervisor, Container: a.containerProgram(), Err: err}
	out.IsolationErr = container.Installed(out.Container)
	return out
}

// tellFacts prints facts; with --json as one object per line.
func (a *app) tellFacts(facts []doctor.Fact, asJSON bool) error {
	if asJSON {
		for _, f := range facts {
			if err := a.json(f); err != nil {
				return err
			}
		}
		return nil
	}
	var rows show.Table
	for _, f := range facts {
		rows = append(rows, []string{string(f.State), f.Name, f.Said})
	}
	lines := strings.SplitAfter(rows.String(), "\n")
	var b strings.Builder
	for i, f := range facts {
		b.WriteString(lines[i])
		if f.Remedy != "" {
			b.WriteString("      → " + show.Printable(f.Remedy) + "\n")
		}
	}
	return a.print("%s", b.String())
}
