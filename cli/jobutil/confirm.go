package jobutil

import (
	"bufio"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
)

// Confirmation protects a destructive command from a short name that selects an unexpected job.
type Confirmation struct {
	Action   string // what the command does to a job, such as "kill"; empty means it is not destructive
	Yes      bool
	Patterns bool // on a terminal, also ask if patterns select several jobs
	Risky    bool // on a terminal, ask however the jobs were selected
}

// AddFlag marks cmd as destructive and adds --yes to it.
func (c *Confirmation) AddFlag(cmd *cobra.Command, action string) {
	c.Action = action
	cmd.Flags().BoolVarP(&c.Yes, "yes", "y", false, "do not ask for confirmation, as for a short name")
}

// Check returns an error unless the command may proceed. If one of the targets was selected by a
// short name, it prints their full keys and asks the user. Without a terminal, it requires --yes.
func (c *Confirmation) Check(streams *cmdio.IOStreams, targets []Target) error {
	short := slices.ContainsFunc(targets, func(t Target) bool { return t.Short })
	broad := c.Patterns && slices.ContainsFunc(targets, func(t Target) bool { return t.Broad })
	risky := (broad || c.Risky) && CanPrompt(streams)
	if c.Action == "" || c.Yes || (!short && !risky) {
		return nil
	}
	keys := make([]string, len(targets))
	for i, t := range targets {
		keys[i] = t.String()
	}
	request := c.Action + " " + strings.Join(keys, ", ")
	if !CanPrompt(streams) {
		return UsageErrorf("a short name requires confirmation, but stdin is not a terminal; to %s, use the full key or --yes", request)
	}
	return Prompt(streams, request)
}

// CanPrompt reports whether stdin is a terminal.
func CanPrompt(streams *cmdio.IOStreams) bool { return term.IsTerminal(int(streams.In.Fd())) }

// Prompt asks the user to confirm a request, such as "kill www/prod/web". It returns an error unless
// the answer is yes.
func Prompt(streams *cmdio.IOStreams, request string) error {
	fmt.Fprintf(streams.ErrOut, "Really %s? [y/N] ", text.Printable(request))
	answer, err := bufio.NewReader(streams.In).ReadString('\n')
	if err != nil { // end of input, after which the cursor is still on the prompt
		streams.Logf("")
	}
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return FailureErrorf("canceled; nothing was changed")
	}
	return nil
}
