package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/host/cmdio"
)

func newTestRoot() (*cobra.Command, *strings.Builder) {
	out := &strings.Builder{}
	streams := &cmdio.IOStreams{Out: out, ErrOut: out}
	return newRootCommand(invocation{io: streams, getenv: func(string) string { return "" }}), out
}

func TestEveryCommandHasValidExamples(t *testing.T) {
	root, _ := newTestRoot()
	for _, cmd := range root.Commands() {
		if !cmd.IsAvailableCommand() || cmd.Name() == "completion" {
			continue
		}
		if cmd.Example == "" {
			t.Errorf("%s has no example", cmd.Name())
		}
		for line := range strings.Lines(cmd.Example) {
			if !strings.HasPrefix(strings.TrimRight(line, "\n")+" ", "  dewar "+cmd.Name()+" ") {
				t.Errorf("example %q does not use %s", line, cmd.Name())
			}
			fresh, _ := newTestRoot()
			found, args, err := fresh.Find(strings.Fields(line)[1:])
			if err == nil {
				err = found.ParseFlags(args)
			}
			if err != nil {
				t.Errorf("example %q: %v", line, err)
			}
		}
	}
}

func TestHelpTopicListsEveryExitCode(t *testing.T) {
	root, out := newTestRoot()
	root.SetArgs([]string{"help", "exit-codes"})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	for _, code := range []int{
		cmdio.ExitSuccess, cmdio.ExitFailed, cmdio.ExitKilled, cmdio.ExitLost, cmdio.ExitConflict, cmdio.ExitCanaries, cmdio.ExitUsage, cmdio.ExitSystem,
	} {
		if !strings.Contains(out.String(), fmt.Sprintf("\n    %d ", code)) {
			t.Errorf("exit status %d is missing from:\n%s", code, out)
		}
	}
}
